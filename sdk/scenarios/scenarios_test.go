//go:build unix

package scenarios

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// parallelRuns is how many scenarios share the cluster at a time. They mostly wait, so the number of CPUs is no guide.
const parallelRuns = 16

// TestScenarios runs each scenario with each driver, as the subtest DRIVER/SCENARIO, and the mixed scenarios as
// mixed/SCENARIO. Some run again at a distance, as SCENARIO@150ms (see atDistance). The variable DRIVERS selects
// drivers, and CONCLAVE names a binary for the nodes.
func TestScenarios(t *testing.T) {
	scenarios, err := loadScenarios()
	must(t, err)
	s := newSuite(t)
	var current []*driverSpec
	var all sync.WaitGroup
	group := func(name string, specs []*driverSpec, mixed bool) {
		all.Go(func() { t.Run(name, func(t *testing.T) { s.runGroup(t, scenarios, specs, mixed) }) })
	}
	for _, spec := range selectedDrivers(t) {
		s.add(t, spec)
		if spec.Commit == "" && !spec.HTTP {
			current = append(current, spec)
		}
	}
	for spec := range s.drivers {
		group(spec.Name, []*driverSpec{spec}, false)
	}
	if len(current) > 0 {
		group("mixed", current, true)
	}
	all.Wait()
}

func selectedDrivers(t *testing.T) []*driverSpec {
	specs, err := loadDrivers()
	must(t, err)
	names := strings.FieldsFunc(os.Getenv("DRIVERS"), func(r rune) bool { return r == ',' || r == ' ' })
	if len(names) == 0 { // so that go test needs no other toolchain
		t.Log("only the Go drivers run: make scenarios, or DRIVERS=all, runs the others too")
		names = []string{"go", "go-http"}
	}
	if slices.Equal(names, []string{"all"}) {
		return specs
	}
	var selected []*driverSpec
	for _, name := range names {
		i := slices.IndexFunc(specs, func(d *driverSpec) bool { return d.Name == name })
		if i < 0 {
			t.Fatalf("DRIVERS names %q, but there is no file drivers/%[1]s.json", name)
		}
		selected = append(selected, specs[i])
	}
	return selected
}

// suite has what the runs share. Each part starts when it is first needed, so that -run starts only what it uses.
type suite struct {
	steady, faulty func() (*cluster, error)
	steadyPlaces   chan struct{}
	faultyPlace    chan struct{} // scenarios that kill or pause nodes take turns
	drivers        map[*driverSpec]func() (*driver, error)
}

func newSuite(t *testing.T) *suite {
	binary := sync.OnceValues(func() (string, error) {
		if path := os.Getenv("CONCLAVE"); path != "" {
			return path, nil
		}
		path := filepath.Join(t.TempDir(), "conclave")
		build := exec.CommandContext(t.Context(), "go", "build", "-o", path, root+"/cmd/conclave")
		if text, err := build.CombinedOutput(); err != nil {
			return "", fmt.Errorf("build the binary: %w\n%s", err, text)
		}
		return path, nil
	})
	lazyCluster := func(timeout time.Duration, lagging bool) func() (*cluster, error) {
		return sync.OnceValues(func() (*cluster, error) {
			path, err := binary()
			if err != nil {
				return nil, err
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
			defer cancel()
			c, err := startCluster(ctx, path, t.TempDir(), timeout, lagging)
			if err == nil {
				t.Cleanup(c.stop)
			}
			return c, err
		})
	}
	return &suite{
		// The long timeout keeps a busy machine from causing elections that no scenario has asked for.
		steady: lazyCluster(3*time.Second, true), steadyPlaces: make(chan struct{}, parallelRuns),
		faulty: lazyCluster(time.Second, false), faultyPlace: make(chan struct{}, 1),
		drivers: map[*driverSpec]func() (*driver, error){},
	}
}

func (s *suite) add(t *testing.T, spec *driverSpec) {
	s.drivers[spec] = sync.OnceValues(func() (*driver, error) {
		if err := spec.build(t.TempDir()); err != nil {
			return nil, err
		}
		return startedDriver(t, spec)
	})
}

func startedDriver(t *testing.T, spec *driverSpec) (*driver, error) {
	d, err := startDriver(spec)
	if err != nil {
		return nil, err
	}
	t.Cleanup(d.stop)
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	_, err = d.send("nobody", "leave", nil)(ctx) // a slow start must not count towards a step's time
	return d, err
}

// runGroup runs the scenarios of one driver, or the mixed ones. t.Parallel would allow only one for each CPU.
func (s *suite) runGroup(t *testing.T, scenarios []*scenario, specs []*driverSpec, mixed bool) {
	commit := specs[0].Commit
	if commit != "" && exec.CommandContext(t.Context(), "git", "cat-file", "-e", commit).Run() != nil {
		fmt.Fprintf(os.Stderr, "NOT TESTED: %s, because the git history lacks %s\n", specs[0].Name, commit)
		t.Skip("the git history is incomplete")
	}
	var drivers []*driver
	for _, spec := range specs {
		d, err := s.drivers[spec]()
		must(t, err)
		drivers = append(drivers, d)
	}
	scenarios = slices.DeleteFunc(slices.Clone(scenarios), func(sc *scenario) bool {
		return sc.Mixed != mixed || !specs[0].runs(sc)
	})
	if commit == "" && (!specs[0].HTTP || os.Getenv("DISTANT") == "all") {
		scenarios = append(scenarios, atDistance(scenarios, specs[0].Name)...)
	}
	if commit == "" && specs[0].HTTP {
		scenarios = append(scenarios, changeScenarios(t, specs[0])...)
		t.Run("changes-are-classified", func(t *testing.T) { s.checkClassified(t, drivers[0]) })
	}
	var all sync.WaitGroup
	for _, sc := range scenarios {
		all.Go(func() { t.Run(sc.Name, func(t *testing.T) { s.runScenario(t, sc, drivers) }) })
	}
	all.Wait()
}

// distantSample is how many scenarios each driver repeats at a distance, unless DISTANT is "all".
const distantSample = 6

// atDistance returns copies of scenarios that run at phoneRoundTrip: all, or a sample that depends on SEED and the
// driver. The sample leaves out those that always run at that distance, and those that need a cluster or a process of
// their own, because they take longest.
func atDistance(scenarios []*scenario, driver string) (copies []*scenario) {
	all := os.Getenv("DISTANT") == "all"
	for _, sc := range scenarios {
		if sc.Skip[driver] == "" && (all || !sc.Distant && !sc.has("nodes") && !sc.has("process")) {
			distant := *sc
			distant.Name, distant.Distant = fmt.Sprint(sc.Name, "@", phoneRoundTrip), true
			copies = append(copies, &distant)
		}
	}
	if all {
		return copies
	}
	random := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(driver + os.Getenv("SEED")))))
	random.Shuffle(len(copies), func(i, j int) { copies[i], copies[j] = copies[j], copies[i] })
	return copies[:min(len(copies), distantSample)]
}

func (s *suite) runScenario(t *testing.T, sc *scenario, drivers []*driver) {
	spec := drivers[0].spec
	if reason := sc.Skip[spec.language()]; reason != "" {
		t.Skip(reason)
	}
	start, places := s.steady, s.steadyPlaces
	if sc.has("nodes") {
		start, places = s.faulty, s.faultyPlace
	}
	c, err := start()
	must(t, err)
	places <- struct{}{}
	defer func() { <-places }()
	if sc.has("nodes") {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		must(t, c.restore(ctx))
	}
	if sc.has("process") { // freezing or ending the shared process would disturb other runs
		own, err := startedDriver(t, spec)
		must(t, err)
		drivers = []*driver{own}
	}
	begun := time.Now()
	err = execute(t.Context(), sc, c, drivers)
	t.Logf("%s (%.1f s)", sc.Title, time.Since(begun).Seconds())
	must(t, err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
