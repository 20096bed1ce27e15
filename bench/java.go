package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// javaCall is a line of the output of java/Calls.java, in a room of one size.
type javaCall struct {
	description string
	keys        int
}

// benchJava times the calls of the Java client beside jetcd's, on clusters with default flags, and prints a table.
func benchJava(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("java", flag.ExitOnError)
	rounds := flags.Int("rounds", 3, "how often each client runs")
	if err := flags.Parse(args); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "conclave-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	classPath, err := javaClassPath(ctx, work)
	if err != nil {
		return err
	}
	systems, err := build(work, []string{"conclave", "etcd"}, nil)
	if err != nil {
		return err
	}
	var calls []javaCall
	took := map[javaCall]map[string][]float64{} // milliseconds, by system
	for _, keys := range slices.Repeat([]int{100, 100_000}, *rounds) {
		for _, s := range systems {
			output, err := runJava(ctx, work, s, classPath, keys)
			if err != nil {
				return err
			}
			for line := range strings.Lines(output) {
				figure, description, _ := strings.Cut(strings.TrimSpace(line), "\t")
				ms, err := strconv.ParseFloat(figure, 64)
				if err != nil {
					return fmt.Errorf("read the output of Calls.java: %w", err)
				}
				call := javaCall{description, keys}
				if took[call] == nil {
					calls = append(calls, call)
					took[call] = map[string][]float64{}
				}
				took[call][s.name] = append(took[call][s.name], ms)
			}
		}
	}
	fmt.Print(tableHead("call", "keys in the room", "Conclave, ms", "jetcd, ms", "against jetcd"))
	for _, call := range calls {
		ours, theirs := middle(took[call][product]), middle(took[call]["etcd"])
		fmt.Printf("| %s | %d | %.2f | %.2f | %.1f × |\n", call.description, call.keys, ours, theirs, theirs/ours)
	}
	return nil
}

// javaClassPath builds the client, and fetches the other libraries.
func javaClassPath(ctx context.Context, work string) (string, error) {
	client, others := filepath.Join(work, "classpath"), filepath.Join(work, "libraries")
	for _, args := range [][]string{
		{"../sdk/kotlin/build", work},
		{"mvn", "-B", "-q", "-f", "java/pom.xml", "dependency:build-classpath", "-Dmdep.outputFile=" + others},
	} {
		if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("run %s: %w\n%s", args[0], err, out)
		}
	}
	first, clientErr := os.ReadFile(client)
	second, othersErr := os.ReadFile(others)
	return strings.TrimSpace(string(first)) + ":" + string(second), errors.Join(clientErr, othersErr)
}

// runJava runs the program on a new cluster, and returns its output.
func runJava(ctx context.Context, work string, s *system, classPath string, keys int) (string, error) {
	c := &testCluster{system: s.defaults, work: work}
	defer c.end()
	var output []byte
	err := c.use(ctx, 10*time.Minute, func(ctx context.Context, on *running) error {
		secret, err := os.ReadFile(filepath.Join(c.dir, "app.secret"))
		if err != nil && !errors.Is(err, os.ErrNotExist) { // etcd has none
			return err
		}
		cmd := exec.CommandContext(ctx, "java", "-cp", classPath, "java/Calls.java",
			s.name, strings.Join(on.servers, ","), strconv.Itoa(keys))
		cmd.Env, cmd.Stderr = append(os.Environ(), "CONCLAVE_SECRET="+string(secret)), os.Stderr
		output, err = cmd.Output()
		return err
	})
	return string(output), err
}
