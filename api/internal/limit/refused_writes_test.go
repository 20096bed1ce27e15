package limit

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestGiveWay_EndsLongBeforeAClientGivesUpOnItsPing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := &Limits{givingWay: make(chan struct{}, 1)}, time.Now()
		s.GiveWay()
		if took := time.Since(began); took != 0 {
			t.Errorf("with a free turn, it took %v", took)
		}
		s.givingWay <- struct{}{}
		s.GiveWay()
		if took := time.Since(began); took == 0 || took > 2*time.Second || len(s.givingWay) != 1 {
			t.Errorf("without a turn, it took %v, and %d turns are taken", took, len(s.givingWay))
		}
	})
}
