package stack

import (
	"encoding/json"
	"fmt"
	"maps"

	"conclave/client/wire"
	"conclave/cluster/sim"
	"conclave/fsm"
)

// checkGallery replays each connection of each spectator beside the log.
func (r *Record) checkGallery(log *sim.Log) (wrong []error) {
	var puts []*fsm.Event
	for _, f := range log.Frames {
		for _, e := range f.Events {
			if f.Room == gallery && e.Type == fsm.EventPut {
				puts = append(puts, e)
			}
		}
	}
	for _, s := range r.spectators {
		for _, frames := range s.streams {
			if err := s.replay(frames, puts); err != nil {
				wrong = append(wrong, err)
			}
		}
	}
	return wrong
}

// replay has two checkers. "gallery" (G7, G13): after each frame, the copy is exactly what the spectator may read at
// that revision. "order" (G11): the events of a write precede its response.
func (s *spectator) replay(frames []wire.Frame, puts []*fsm.Event) error {
	got, want := map[string]string{}, map[string]string{}
	var rev uint64
	for _, f := range frames {
		var written struct{ Rev uint64 }
		if f.ID > 1 && (json.Unmarshal(f.OK, &written) != nil || written.Rev > rev) {
			return fmt.Errorf("order: %s got the response %s while its stream was at rev %d", s.user, f.OK, rev)
		}
		if revOfFrame(f) == 0 {
			continue
		}
		for rev = revOfFrame(f); len(puts) > 0 && puts[0].Entry.Rev <= rev; puts = puts[1:] {
			if s.mayRead(puts[0].Key) {
				want[puts[0].Key] = string(puts[0].Entry.Value)
			}
		}
		if err := applyFrame(got, f); err != nil {
			return fmt.Errorf("gallery: %s at rev %d: %w", s.user, rev, err)
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("gallery: %s at rev %d has %v, want %v", s.user, rev, got, want)
		}
	}
	return nil
}

func applyFrame(values map[string]string, f wire.Frame) (err error) {
	if f.Snapshot != nil {
		clear(values)
		for _, e := range f.Snapshot.Stores[fsm.DefaultStore] {
			values[e.Key] = string(e.Value)
		}
	}
	for _, e := range f.Events {
		if e.Delta != nil {
			if e.Value, err = wire.ApplyDelta([]byte(values[e.Key]), e.Delta); err != nil {
				return err
			}
		}
		if e.Type == "put" {
			values[e.Key] = string(e.Value)
		}
	}
	return nil
}

// FanOut counts the deltas that span several writes, and the frames that all passive spectators got for the same span.
// Those are the frames that their node shares among the spectators with equal rights.
func (r *Record) FanOut() (mergedDeltas, sharedFrames int) {
	spans, passive := map[[2]uint64]int{}, 0
	for _, s := range r.spectators {
		if s.writes {
			continue
		}
		passive++
		for _, frames := range s.streams {
			for _, span := range mergedSpans(frames) {
				spans[span]++
				mergedDeltas++
			}
		}
	}
	for _, n := range spans {
		if n == passive {
			sharedFrames++
		}
	}
	return mergedDeltas, sharedFrames
}

// mergedSpans returns the versions of the canvas before and after each delta that skips a version.
func mergedSpans(frames []wire.Frame) (spans [][2]uint64) {
	var version uint64
	for _, f := range frames {
		for _, e := range f.Events {
			if e.Key != "canvas" {
				continue
			}
			if e.Delta != nil && version > 0 && e.Version > version+1 {
				spans = append(spans, [2]uint64{version, e.Version})
			}
			version = e.Version
		}
	}
	return spans
}
