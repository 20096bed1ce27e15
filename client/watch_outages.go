package client

import (
	"context"
	"errors"
	"sync"
	"time"
)

// outageLog logs each long outage of a stream once, with its cause. It takes a timer, because an attempt to connect, or
// its TokenSource, may hang.
type outageLog struct {
	ctx context.Context // nothing is logged after its end
	log func(cause error)

	mu    sync.Mutex // guards the rest
	cause error      // the latest failure; nil outside of an outage
	timer alarm
}

// newOutageLog begins with an outage, which the first frame ends. The caller must call stop.
func newOutageLog(ctx context.Context, log func(cause error)) *outageLog {
	o := &outageLog{ctx: ctx, log: log}
	o.note(errors.New("no server has responded"), 0)
	return o
}

// around returns a read of the stream that notes its outcome. Without a log, it returns read.
func (o *outageLog) around(read func(context.Context) error) func(context.Context) error {
	if o == nil {
		return read
	}
	return func(ctx context.Context) error {
		began := time.Now()
		err := read(ctx)
		o.note(err, time.Since(began))
		return err
	}
}

func (o *outageLog) note(err error, took time.Duration) {
	o.update(func() {
		begins := o.cause == nil
		o.cause = err
		switch {
		case err == nil:
			o.timer.stop()
		case begins && took >= streamSilence-time.Second: // the silence counts from just before this read
			o.report() // the stream had fallen silent, however soon it resumes now
		case begins:
			o.timer.set(overdueAfter, o.update, o.report)
		}
	})
}

func (o *outageLog) report() {
	if o.ctx.Err() == nil {
		o.log(o.cause)
	}
}

func (o *outageLog) stop() { o.update(o.timer.stop) }

func (o *outageLog) update(change func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change()
}
