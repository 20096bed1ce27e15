package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// workVariable is set in the network namespace, and names the directory with the servers that were built outside of it.
const workVariable = "BENCH_WORK"

// inNamespace runs this program again in a network namespace of its own, so that no rule touches the machine's network.
func inNamespace(ctx context.Context, work string) error {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), workVariable+"="+work)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("the workloads far-* need root, for a network namespace: %w", err)
	}
	return cmd.Wait()
}

// command runs a command line without quotes.
func command(ctx context.Context, format string, args ...any) error {
	line := fmt.Sprintf(format, args...)
	words := strings.Fields(line)
	if out, err := exec.CommandContext(ctx, words[0], words[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", line, err, out)
	}
	return nil
}

// separate gives these ports a round trip, until undo is called. It uses netem if the kernel has it.
func separate(ctx context.Context, ports []int, roundTrip time.Duration) (undo func(), err error) {
	if undo, err = byNetem(ctx, ports, roundTrip/2); err != nil {
		var queueErr error
		if undo, queueErr = byQueue(ctx, ports, roundTrip/2); queueErr != nil {
			return nil, errors.Join(err, queueErr)
		}
	}
	began := time.Now()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", "127.0.0.1:"+strconv.Itoa(ports[0]))
	if err == nil {
		_ = conn.Close()
		if took := time.Since(began); took < roundTrip {
			err = fmt.Errorf("a connection to a node took %v, although the round trip should be %v", took, roundTrip)
		}
	}
	if err != nil {
		undo()
		return nil, err
	}
	return undo, nil
}

func byNetem(ctx context.Context, ports []int, delay time.Duration) (func(), error) {
	undo := func() { _ = command(context.WithoutCancel(ctx), "tc qdisc del dev lo root") }
	lines := []string{
		"qdisc add dev lo root handle 1: prio bands 2 priomap" + strings.Repeat(" 0", 16),
		fmt.Sprintf("qdisc add dev lo parent 1:2 handle 2: netem delay %dus limit 65536", delay.Microseconds()),
	}
	for _, port := range ports {
		for _, side := range []string{"sport", "dport"} {
			lines = append(lines,
				fmt.Sprintf("filter add dev lo parent 1: protocol ip u32 match ip %s %d 0xffff flowid 1:2", side, port))
		}
	}
	for _, line := range lines {
		if err := command(ctx, "tc %s", line); err != nil {
			undo()
			return nil, err
		}
	}
	return undo, nil
}

// byQueue holds packets in a queue of netfilter where they arrive. If they were held on their way out, TCP would keep
// back small writes, which slows every pipeline. The queue has its own process, so the load cannot make it late.
func byQueue(ctx context.Context, ports []int, delay time.Duration) (func(), error) {
	holder := exec.CommandContext(context.WithoutCancel(ctx), "/proc/self/exe", "hold", delay.String())
	holder.Stderr = os.Stderr
	holder.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	ready, err := holder.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := holder.Start(); err != nil {
		return nil, err
	}
	undo := func() {
		_ = command(context.WithoutCancel(ctx), "iptables -F INPUT")
		time.Sleep(2 * delay) // the end of the process would drop the packets that it holds
		_ = holder.Process.Kill()
		_ = holder.Wait()
	}
	list := strings.ReplaceAll(strings.Trim(fmt.Sprint(ports), "[]"), " ", ",")
	if _, err = bufio.NewReader(ready).ReadString('\n'); err == nil {
		err = command(ctx, "iptables -A INPUT -i lo -p tcp -m multiport --ports %s -j NFQUEUE --queue-num 1", list)
	}
	if err != nil {
		undo()
		return nil, fmt.Errorf("delay packets: %w", err)
	}
	return undo, nil
}
