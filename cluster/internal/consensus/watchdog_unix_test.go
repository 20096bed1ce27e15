//go:build unix

package consensus

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"conclave/internal/tier"
)

// A process that stands still, as when its machine is moved, has not waited for its disk. The write that was under
// way when it stopped may take its time after it has woken.
func TestRegression_AProcessThatWasStoppedHasNoSlowDisk(t *testing.T) {
	tier.Long(t)
	const limit = 2 * time.Second
	var fatal error
	w := newWatchdog(limit, func(err error) { fatal = err })
	err := w.write("append", func() error {
		pid := os.Getpid()
		stop := fmt.Sprintf("kill -STOP %d; sleep %v; kill -CONT %d", pid, (limit + limit/2).Seconds(), pid)
		if err := exec.Command("sh", "-c", stop).Run(); err != nil {
			return err
		}
		time.Sleep(limit / 20) // the disk answers soon after
		return nil
	})
	if err != nil || fatal != nil {
		t.Errorf("the node gives its disk up: %v, %v", err, fatal)
	}
}
