package main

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

// notedError also says what a command of many requests has changed before it failed.
type notedError struct {
	error
	note string
}

func (e *notedError) Error() string { return e.error.Error() + e.note }
func (e *notedError) Unwrap() error { return e.error }

// withNote appends to the message of an error.
func withNote(err error, note string) error {
	if noted, ok := errors.AsType[*notedError](err); ok {
		return &notedError{noted.error, noted.note + note}
	}
	return &notedError{err, note}
}

// runInterruptibly ends the context of work at a signal, so that the notes of its error are shown then too.
func runInterruptibly(cmd *cobra.Command, work func(context.Context) error) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	ctx, stop := untilSignal(cmd.Context(), signals)
	err := work(ctx)
	stop()
	signal.Stop(signals)

	note := ""
	if noted, ok := errors.AsType[*notedError](err); ok {
		note = noted.note
	}
	if err == nil || len(signals) == 0 {
		if refusal, ok := errors.AsType[*wire.Error](err); ok { // only its message is shown
			refusal.Message += note
		}
		return err
	}
	asJSON, _ := cmd.Flags().GetBool("json")
	report(cmd.ErrOrStderr(), &wire.Error{Code: "interrupted", Message: "stopped by a signal" + note}, asJSON)
	sig := <-signals
	if sig == os.Interrupt {
		job.InterruptedHere.Raise()
	}
	return &exitcode.Error{Code: job.SignalCode(sig)}
}
