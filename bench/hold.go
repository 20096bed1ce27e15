package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// The parts of linux/netfilter/nfnetlink_queue.h that packetQueue needs.
const (
	queueNumber = 1

	msgPacket       = unix.NFNL_SUBSYS_QUEUE << 8
	msgConfig       = msgPacket | 2
	msgVerdictBatch = msgPacket | 3

	attrCommand, attrParams, attrMaxLen, attrMask, attrFlags = 1, 2, 3, 4, 5
	attrVerdict                                              = 2

	commandBind, copyMeta, flagGSO, verdictAccept = 1, 1, 4, 1

	packetIDAt = unix.SizeofNlMsghdr + 4 + unix.SizeofNlAttr // the first attribute begins with it
)

// packetQueue is the netlink socket of a netfilter queue.
type packetQueue int

// holdPackets is the process of byQueue. It writes a line once the queue exists.
//
// It shares the cores with the nodes, and whenever it is late, the network has jitter. So it is a single thread with
// real-time priority, which makes its system calls itself. A netlink library and Go's scheduler need several
// times the CPU time.
func holdPackets(args []string, ready io.Writer) error {
	delay, err := time.ParseDuration(strings.Join(args, ""))
	if err != nil {
		return err
	}
	runtime.LockOSThread()
	realTime := unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: 1, Flags: unix.SCHED_FLAG_RESET_ON_FORK}
	q, err := openPacketQueue()
	if err = errors.Join(err, unix.SchedSetAttr(0, &realTime, 0)); err != nil {
		return err
	}
	fmt.Fprintln(ready)

	type packet struct {
		id  uint32
		due time.Time
	}
	var held []packet
	for buf := make([]byte, 512); ; {
		var limit *unix.Timespec
		if len(held) > 0 {
			limit = new(unix.NsecToTimespec(max(0, int64(time.Until(held[0].due)))))
		}
		arrived, err := unix.Ppoll([]unix.PollFd{{Fd: int32(q), Events: unix.POLLIN}}, limit, nil)
		if arrived > 0 {
			var n int
			if n, err = unix.Read(int(q), buf); n > packetIDAt && binary.NativeEndian.Uint16(buf[4:]) == msgPacket {
				held = append(held, packet{binary.BigEndian.Uint32(buf[packetIDAt:]), time.Now().Add(delay)})
			}
		}
		due := 0
		for now := time.Now(); due < len(held) && !held[due].due.After(now); {
			due++
		}
		if due > 0 && err == nil {
			err = q.send(msgVerdictBatch, attribute(attrVerdict, verdictAccept, held[due-1].id))
			held = held[due:]
		}
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("the queue of packets: %w", err)
		}
	}
}

func openPacketQueue() (packetQueue, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW, unix.NETLINK_NETFILTER)
	if err != nil {
		return 0, err
	}
	q := packetQueue(fd)
	return q, errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 64<<20),
		q.send(msgConfig, attribute(attrCommand, commandBind<<24)),
		q.send(msgConfig, attribute(attrParams, 0, copyMeta<<24), attribute(attrMaxLen, 1<<16),
			attribute(attrMask, flagGSO), attribute(attrFlags, flagGSO)),
	)
}

func (q packetQueue) send(kind uint16, attributes ...[]byte) error {
	body := slices.Concat(attributes...)
	msg := binary.NativeEndian.AppendUint32(nil, uint32(unix.SizeofNlMsghdr+4+len(body)))
	msg = binary.NativeEndian.AppendUint16(binary.NativeEndian.AppendUint16(msg, kind), unix.NLM_F_REQUEST)
	msg = binary.BigEndian.AppendUint32(append(msg, make([]byte, 8)...), queueNumber)
	return unix.Sendto(int(q), append(msg, body...), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK})
}

func attribute(kind uint16, words ...uint32) []byte {
	b := binary.NativeEndian.AppendUint16(nil, uint16(unix.SizeofNlAttr+4*len(words)))
	b = binary.NativeEndian.AppendUint16(b, kind)
	for _, w := range words {
		b = binary.BigEndian.AppendUint32(b, w)
	}
	return b
}
