package load

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"

	"conclave/client"
)

// The writer of the quiet room runs in its own process. In the crowd's process, its goroutines would queue behind
// thousands of others, and the figure would show the benchmark instead of the nodes.
//
// The writer prints a line when it has joined. Each line of input then begins or ends a measurement in turn, and it
// prints the p99 of each.

// serveQuietRoom is the writer's side. It returns when its input ends.
func (b *bench) serveQuietRoom(ctx context.Context, room string, in io.Reader, out io.Writer) error {
	cfg, err := b.Config()
	if err != nil {
		return err
	}
	own, err := client.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	defer own.Close()
	p := Poll{Patience: b.Patience}
	if p.Quiet, err = joinQuietRoom(ctx, own, room); err != nil {
		return err
	}
	fmt.Fprintln(out, 0)
	lines := bufio.NewScanner(in)
	for lines.Scan() {
		stop := p.timeQuietRoom(ctx)
		lines.Scan()
		fmt.Fprintln(out, stop())
	}
	return lines.Err()
}

// joinQuietRoom returns a function that writes to a room.
func joinQuietRoom(ctx context.Context, c *client.Client, name string) (func(context.Context) error, error) {
	room, err := c.Join(ctx, name, client.JoinOptions{})
	return func(ctx context.Context) error {
		_, err := room.Put(ctx, "k", 1)
		return err
	}, err
}

// quietWriter is the crowd's side.
type quietWriter struct {
	process *exec.Cmd
	in      io.WriteCloser
	out     *bufio.Scanner
	err     error // the first one
}

// startQuietWriter starts the writer. The crowd keeps its priority: its clients have timeouts, and with a lower one they
// would get hardly any CPU time while the nodes are busy.
func startQuietWriter(ctx context.Context, command []string, room string) (_ *quietWriter, err error) {
	args := slices.Concat(command[1:], []string{"--quiet-writer", room})
	w := &quietWriter{process: exec.CommandContext(ctx, command[0], args...)}
	w.process.Stderr = os.Stderr
	if w.in, err = w.process.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := w.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := w.process.Start(); err != nil {
		return nil, err
	}
	w.out = bufio.NewScanner(out)
	w.read()
	if w.err != nil {
		return nil, w.close()
	}
	return w, nil
}

// measure begins a measurement. stop ends it, and returns the p99 in ms.
func (w *quietWriter) measure() (stop func() float64) {
	fmt.Fprintln(w.in)
	return func() float64 {
		fmt.Fprintln(w.in)
		return w.read()
	}
}

func (w *quietWriter) read() float64 {
	w.out.Scan()
	ms, err := strconv.ParseFloat(w.out.Text(), 64)
	if err != nil && w.err == nil {
		w.err = errors.New("the writer of the quiet room has failed")
	}
	return ms
}

// close ends the writer, and reports whether it has failed.
func (w *quietWriter) close() error { return errors.Join(w.err, w.in.Close(), w.process.Wait()) }

// canReadAgain reports whether a second process can use the same --token-file. A pipe can be read only once.
func canReadAgain(tokenFile string) bool {
	info, err := os.Stat(tokenFile)
	return tokenFile == "" || err == nil && info.Mode().IsRegular()
}
