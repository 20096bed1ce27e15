// Command report runs `go test` with its arguments, for `make test`. It prints a line for each package as it ends, the
// output of whatever has failed, and at last the counts and what was left out. It exits as `go test` does.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"
)

// otherTier is in the message with which package tier skips a test.
const otherTier = " is in another tier: "

// event is a line of `go test -json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

type report struct {
	to      io.Writer
	output  map[string][]event // by package, of the tests that have neither passed nor skipped themselves
	passed  map[string]int     // by package
	failed  []string
	long    int
	skipped int
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Println("FAILED: go test:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	began := time.Now()
	cmd := exec.CommandContext(context.Background(), "go", append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	fmt.Println("Compiling and testing. With empty caches, compiling takes a few minutes.")
	r, err := read(events, os.Stdout)
	events.Close()
	r.summarize(time.Since(began))
	return errors.Join(err, cmd.Wait())
}

func read(events io.Reader, to io.Writer) (*report, error) {
	r := &report{to: to, output: map[string][]event{}, passed: map[string]int{}}
	for lines := json.NewDecoder(events); lines.More(); {
		var e event
		if err := lines.Decode(&e); err != nil {
			return r, err
		}
		r.note(e)
	}
	return r, nil
}

func (r *report) note(e event) {
	switch {
	case e.Action == "build-output":
		fmt.Fprint(r.to, e.Output)
	case e.Action == "output" && !strings.HasPrefix(e.Output, "=== "):
		r.output[e.Package] = append(r.output[e.Package], e)
	case e.Test == "":
		r.notePackage(e)
	case e.Action == "pass":
		if r.take(e); !strings.Contains(e.Test, "/") {
			r.passed[e.Package]++
		}
	case e.Action == "fail":
		fmt.Fprintf(r.to, "=== NAME  %s\n%s", e.Test, r.take(e)) // as go test -v does; .ci/failures reads it
		r.failed = append(r.failed, e.Package+" "+e.Test)
	case e.Action == "skip":
		output := r.take(e)
		if strings.Contains(output, e.Test+otherTier) {
			r.long++
			return
		}
		// Cases that do not apply, such as scenarios for other clients, are only counted. CI checks each of them.
		if r.skipped++; !strings.Contains(e.Test, "/") || os.Getenv("STRICT") != "" {
			fmt.Fprint(r.to, output)
		}
	}
}

func (r *report) notePackage(e event) {
	switch e.Action {
	case "pass":
		fmt.Fprintf(r.to, "ok    %-42s %4d tests %6.1f s\n", e.Package, r.passed[e.Package], e.Elapsed)
	case "fail": // after a panic or a timeout, the cause is in the output of a test that has not ended
		for _, line := range r.output[e.Package] {
			fmt.Fprint(r.to, line.Output)
		}
	}
}

// take returns the output of a test, and forgets it.
func (r *report) take(test event) string {
	var output strings.Builder
	others := r.output[test.Package][:0]
	for _, e := range r.output[test.Package] {
		if e.Test == test.Test {
			output.WriteString(e.Output)
		} else {
			others = append(others, e)
		}
	}
	r.output[test.Package] = others
	return output.String()
}

func (r *report) summarize(took time.Duration) {
	passed := 0
	for _, n := range r.passed {
		passed += n
	}
	for _, test := range r.failed {
		fmt.Fprintln(r.to, "FAIL ", test)
	}
	fmt.Fprintf(r.to, "\nAfter %v: %d passed, %d failed, %d did not apply here.\n",
		took.Round(time.Second), passed, len(r.failed), r.skipped)
	fmt.Fprintf(r.to, "Left out: %d long tests, the race detector, the linters and the clients in other languages. "+
		"`make test-all` runs them.\n", r.long)
}
