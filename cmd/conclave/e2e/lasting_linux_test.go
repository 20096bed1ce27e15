package e2e

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"conclave/conclavetest"
	"conclave/internal/tier"
)

// person runs commands in a terminal.
type person struct {
	t        *testing.T
	server   string
	terminal *os.File
	screen   *bufio.Reader
}

func newPerson(t *testing.T, server string) *person {
	keys, terminal := openTerminal(t)
	t.Cleanup(func() { terminal.Close() })
	return &person{t, server, terminal, bufio.NewReader(keys)}
}

// types returns what a successful command has shown.
func (p *person) types(line string) string {
	p.t.Helper()
	args, ok := append(strings.Fields(line), "--server", p.server), false
	if args[0] == "lock" { // in this process, it would collect the children of other tests
		cmd := exec.CommandContext(p.t.Context(), binary, append(args, "--", "true")...)
		cmd.Stdout, cmd.Stderr = p.terminal, p.terminal
		ok = cmd.Run() == nil
	} else {
		ok = run(p.t.Context(), args, strings.NewReader(`{"stores":{"default":{"k":0}}}`), p.terminal, p.terminal) == 0
	}
	fmt.Fprint(p.terminal, "\x00")
	shown, err := p.screen.ReadString(0)
	if !ok || err != nil {
		p.t.Fatalf("%s: %s, %v", line, shown, err)
	}
	return shown
}

func TestLasting_no_order_of_commands_sets_a_deletion(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	t.Run("two", func(t *testing.T) { tryAllOrders(t, 2) })
	t.Run("three", func(t *testing.T) {
		tier.Exhaustive(t)
		tryAllOrders(t, 3)
	})
}

// tryAllOrders uses the digits of a number to choose the commands.
func tryAllOrders(t *testing.T, length int) {
	ways := []string{"room open %s", "put %s k 1", "lock %s job", "room import %s -", "room open %s --profile large --raise"}
	cfg := conclavetest.Start(t)
	h, p := newClient(t, cfg), newPerson(t, cfg.Servers[0])
	for order := 0; len(fmt.Sprint(order)) <= length; order++ {
		name := fmt.Sprintf("%0*d", length, order)
		var lines []string
		for _, digit := range name {
			way, lasting := ways[(digit-'0')/2], digit%2 == 1
			line := fmt.Sprintf(way+" --lasting=%t", name, lasting)
			if !lasting && !strings.HasPrefix(way, "room open") {
				line += " --open 5m"
			}
			lines = append(lines, line)
			shown := p.types(line)
			if !lasting {
				continue
			}
			room, err := h.Room(t.Context(), name)
			if err != nil {
				t.Fatal(err)
			}
			if !room.Lasting || room.EndsAt != "" {
				t.Errorf("%q: the room ends at %q, and the last command shows:\n%s", lines, room.EndsAt, shown)
			}
		}
		if err := h.EndRoom(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTerminal_warnings_and_control_characters(t *testing.T) {
	t.Parallel()
	p := newPerson(t, conclavetest.Start(t).Servers[0])
	const escaped = `"\u009b\u202e"`
	for _, step := range [][2]string{
		{"put a n 1 --open 5m", ""},
		{"room open f --lasting", ""},
		{"put f n 1 --lasting --json", ""},
		{"put f n \u009b\u202e --string --lasting", ""},
		{"get f n --raw", escaped},
		{"get f n --json", escaped},
		{"room export f", escaped},
	} {
		if shown := p.types(step[0]); !strings.Contains(shown, step[1]) || step[1] == "" && strings.Contains(shown, "deleted") {
			t.Errorf("%s: got %q, want %q", step[0], shown, step[1])
		}
	}
}
