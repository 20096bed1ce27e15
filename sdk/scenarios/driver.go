//go:build unix

package scenarios

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
)

// root is the repository's root, in which the commands of drivers run.
const root = "../.."

// driverSpec is a file in the directory drivers. Its commands are run by sh, with a scratch directory in $OUT.
type driverSpec struct {
	Name    string `json:"-"`
	Build   string // optional; runs once
	Command string
	HTTP    bool // the client is for backends, and runs only the scenarios that are

	// The remaining fields are for released clients, which are built from the git history.
	Commit string
	Like   string   // the driver whose differences apply
	Passes []string // the scenarios that it must pass

	out string
}

func loadDrivers() ([]*driverSpec, error) {
	return loadAll("drivers", func(name string, d *driverSpec) error {
		d.Name = name
		return nil
	})
}

// language is the name by which scenarios refer to the driver.
func (d *driverSpec) language() string { return cmp.Or(d.Like, d.Name) }

// runs reports whether the scenario is meant for this driver. The scenario may still skip it.
func (d *driverSpec) runs(s *scenario) bool {
	if d.Commit != "" {
		return slices.Contains(d.Passes, s.Name)
	}
	return s.HTTP == d.HTTP
}

func (d *driverSpec) shell(command string) *exec.Cmd {
	cmd := exec.CommandContext(context.Background(), "sh", "-c", command)
	cmd.Dir, cmd.Env = root, append(os.Environ(), "OUT="+d.out, "COMMIT="+d.Commit)
	return cmd
}

func (d *driverSpec) build(out string) error {
	d.out = out
	if text, err := d.shell(d.Build).CombinedOutput(); err != nil {
		return fmt.Errorf("build the driver %s (is its toolchain installed?): %s: %w\n%s", d.Name, d.Build, err, text)
	}
	return nil
}

// driver is a running driver process. It hosts the clients of many scenarios at the same time.
type driver struct {
	*process
	spec *driverSpec
	read chan struct{} // closed when its output has ended
	err  error         // why; set before read is closed

	writing sync.Mutex // keeps lines whole

	mu       sync.Mutex
	lastID   int                  // of calls and of clients; guarded by mu
	calls    map[int]chan outcome // guarded by mu
	journals map[string]*journal  // by client; guarded by mu
}

func startDriver(spec *driverSpec) (*driver, error) {
	output, stdout, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdout.Close()
	cmd := spec.shell(spec.Command)
	cmd.Stdout = stdout
	p, err := startProcess(cmd, filepath.Join(spec.out, "driver.log"))
	if err != nil {
		output.Close()
		return nil, err
	}
	d := &driver{
		process: p, spec: spec, read: make(chan struct{}),
		calls: map[int]chan outcome{}, journals: map[string]*journal{},
	}
	go func() {
		defer close(d.read)
		defer output.Close()
		d.err = d.readLines(bufio.NewReader(output))
	}()
	return d, nil
}

// newClient returns the name of a new client in this process. Its notifications go to the journal.
func (d *driver) newClient(j *journal) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastID++
	name := fmt.Sprint("c", d.lastID)
	d.journals[name] = j
	return name
}

// send writes a call, and returns a function that waits for its response.
func (d *driver) send(client, do string, args object) func(context.Context) (outcome, error) {
	response := make(chan outcome, 1)
	d.mu.Lock()
	d.lastID++
	id := d.lastID
	d.calls[id] = response
	d.mu.Unlock()
	line := object{"id": encode(id), "client": encode(client), "do": encode(do)}
	for name, v := range args {
		line[name] = v
	}
	if line.has("value") {
		line["value"] = encode(string(line["value"]))
	}
	if args.has("value_text") { // for text that is not JSON
		line["value"] = args["value_text"]
		delete(line, "value_text")
	}
	d.writing.Lock()
	_, _ = d.stdin.Write(append(encode(line), '\n')) // if the driver has ended, the wait reports that
	d.writing.Unlock()
	return func(ctx context.Context) (outcome, error) {
		select {
		case o := <-response:
			return o, nil
		case <-d.read:
			return outcome{}, fmt.Errorf("the driver %s has failed: %w\n%s", d.spec.Name, d.err, d.logTail())
		case <-ctx.Done():
			return outcome{}, fmt.Errorf("no response: %w", context.Cause(ctx))
		}
	}
}

func (d *driver) readLines(output *bufio.Reader) error {
	for {
		text, err := output.ReadBytes('\n')
		if err != nil {
			return fmt.Errorf("read its output: %w", err)
		}
		line := parseObject(text)
		result := outcome{OK: parseObject(line["ok"]), Error: parseObject(line["error"])}
		d.mu.Lock()
		response, j := d.calls[line.number("id")], d.journals[line.text("client")]
		delete(d.calls, line.number("id"))
		d.mu.Unlock()
		switch {
		case response != nil && (result.OK == nil) != (result.Error == nil) && decodeValues(result.OK):
			response <- result
		case j != nil && line.has("event") && decodeValues(line):
			delete(line, "client")
			j.add(line)
		default:
			return fmt.Errorf("this line is neither a response nor a notification: %.300s", text)
		}
	}
}

// decodeValues replaces the fields that travel as JSON text by that text. It reports whether they are valid.
func decodeValues(o object) bool {
	for _, name := range []string{"value", "other"} {
		if o.has(name) {
			if o[name] = json.RawMessage(o.text(name)); !json.Valid(o[name]) {
				return false
			}
		}
	}
	return true
}

// exit closes the driver's input, and waits for it to end by itself.
func (d *driver) exit(ctx context.Context) error {
	d.stdin.Close()
	select {
	case <-d.ended:
		if d.process.err != nil {
			return fmt.Errorf("%w\n%s", d.process.err, d.logTail())
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the driver is still running, so a task or timer has stayed: %w", context.Cause(ctx))
	}
}

func (d *driver) stop() {
	d.stdin.Close()
	d.kill()
	<-d.read
}
