package load

import (
	"errors"
	"os"
	"strconv"
	"syscall"
)

// lowerPriority gives this process the lowest priority. On Linux each thread has its own, and new threads inherit it.
func lowerPriority() error {
	for range 2 { // a thread may have started during the first round
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err == nil {
				err = syscall.Setpriority(syscall.PRIO_PROCESS, id, 19)
			}
			if err != nil && !errors.Is(err, syscall.ESRCH) {
				return err
			}
		}
	}
	return nil
}
