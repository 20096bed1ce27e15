package commands

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/cmd/conclave/internal/job"
)

// explainedError also says what a command of many requests has changed before it failed.
type explainedError struct {
	error
	message string
}

func (e *explainedError) Error() string { return e.message }
func (e *explainedError) Unwrap() error { return e.error }

// runInterruptibly gives the error of work the message from explain. A signal ends the context of work, so that this
// message is shown then too.
func runInterruptibly(cmd *cobra.Command, explain func(error) string, work func(context.Context) error) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	ctx, stop := untilSignal(cmd.Context(), signals)
	err := work(ctx)
	stop()
	signal.Stop(signals)

	if err == nil {
		return nil
	}
	if len(signals) == 0 {
		if refusal, ok := errors.AsType[*wire.Error](err); ok { // only its message is shown
			refusal.Message = explain(err)
			return err
		}
		return &explainedError{err, explain(err)}
	}
	asJSON, _ := cmd.Flags().GetBool("json")
	report(cmd.ErrOrStderr(), &wire.Error{Code: "interrupted", Message: explain(errors.New("stopped by a signal"))}, asJSON)
	sig := <-signals
	if sig == os.Interrupt {
		job.InterruptedHere.Raise()
	}
	return &exitcode.Error{Code: job.SignalCode(sig)}
}
