package job

import (
	"os"
	"testing"
)

func TestJob_forgets_the_pid_of_a_collected_watchdog(t *testing.T) {
	dog, err := startWatchdog(t.Context(), nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	process := dog.running()
	j, pid := job{helpers: [2]*os.Process{nil, process}}, process.Pid
	if err := process.Kill(); err != nil {
		t.Fatal(err)
	}
	if got, _, err := j.collect(collectable(0), 0); got != pid {
		t.Fatalf("collected %d, %v; want %d", got, err, pid)
	}
	if process.Pid == pid {
		t.Error("stop would signal a pid that may have been reused")
	}
	if dog.stop() {
		t.Error("a killed watchdog counts as an expiry")
	}
}
