package consensus

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// cutLog notes its first index after each deletion.
type cutLog struct {
	*raft.InmemStore
	takes  time.Duration
	firsts []uint64
}

func (s *cutLog) DeleteRange(first, last uint64) error {
	time.Sleep(s.takes)
	err := s.InmemStore.DeleteRange(first, last)
	index, _ := s.FirstIndex()
	s.firsts = append(s.firsts, index)
	return err
}

func TestLog_OnlyItsBeginningIsDeletedInPortions(t *testing.T) {
	for name, test := range map[string]struct {
		first, last uint64
		takes       time.Duration
		want        []uint64
		fatal       bool
	}{
		"a slow disk gets small portions":  {1, 300, 6 * time.Second, []uint64{129, 257, 301}, false},
		"a quick one gets large portions":  {1, 1500, 0, []uint64{129, 1153, 1501}, false},
		"the end goes in one write":        {1501, 2000, 0, []uint64{1}, false},
		"a disk that hangs stops the node": {1, 1500, time.Minute, []uint64{129}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk, fatal := &cutLog{InmemStore: raft.NewInmemStore(), takes: test.takes}, make(chan error, 1)
				l := testLog(disk, newWatchdog(10*time.Second, func(err error) { fatal <- err }), 1500)
				store(t, l, commands(1, 2000))
				err := l.DeleteRange(test.first, test.last)
				if (err != nil) != test.fatal || (len(fatal) > 0) != test.fatal || !slices.Equal(disk.firsts, test.want) {
					t.Errorf("got %v, and the log began at %v; want %v", err, disk.firsts, test.want)
				}
			})
		})
	}
}
