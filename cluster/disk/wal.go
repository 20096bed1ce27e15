package disk

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
)

// A folder that was made with --log-store wal has its log in the segment files of hashicorp/raft-wal, and all else in
// raft.db. Open copies that log into raft.db. One write of keyLogStore decides: before it the segments count, and are
// unchanged; after it raft.db counts. So the folder is whole after a crash at any time.

const walDir = "wal"

// Keys in the raft.db of such a folder.
var (
	keyLogStore    = []byte("LogStore")    // "wal", or "bolt" after the conversion
	keyWALSegments = []byte("WALSegments") // the list of segments, as JSON
	keyWALMade     = []byte("WALMade")     // segments with a lower id have a file
	keyWALEnd      = []byte("WALEnd")      // the last index plus 1 after an orderly stop, otherwise 0
)

// convertWAL moves the log from its segments to raft.db. It does nothing in other folders.
func (d *Folder) convertWAL() error {
	store, err := d.db.Get(keyLogStore)
	if isNotFound(err) {
		return nil
	} else if err != nil {
		return err
	}
	dir := filepath.Join(d.dir, walDir)
	if string(store) == "wal" {
		d.options.Logger.Warn("moving the log from wal/ to raft.db, once, which needs space for a second copy; " +
			"--log-store wal cannot read it afterwards")
		if err := copyWAL(dir, d.db); err != nil {
			return err
		}
		if err := d.db.Set(keyLogStore, []byte("bolt")); err != nil {
			return err
		}
	}
	segments, _ := os.ReadDir(dir) // none if an earlier start has deleted them
	for _, segment := range segments {
		if filepath.Ext(segment.Name()) != ".wal" {
			continue
		}
		if err := os.Remove(filepath.Join(dir, segment.Name())); err != nil {
			return fmt.Errorf("delete the converted log: %w", err)
		}
	}
	_ = os.Remove(dir) // it may be the mount point of another disk
	return nil
}

// copyWAL replaces the log of db with that of the segments in dir. It has one segment in memory at a time.
func copyWAL(dir string, db *checksummedStore) error {
	segments, err := walSegments(db)
	if err != nil {
		return err
	}
	// An earlier attempt may have left entries, and the old program may have changed the log since.
	if err := db.DeleteRange(0, math.MaxUint64); err != nil {
		return err
	}
	db.runs = nil
	clear(db.commands)
	var last uint64
	for _, segment := range segments {
		entries, err := segment.read(dir)
		if err != nil {
			return err
		}
		if err := db.StoreLogs(entries); err != nil {
			return err
		}
		for _, l := range entries {
			db.found(l.Index)
			last = l.Index
		}
	}
	end, err := db.GetUint64(keyWALEnd)
	if err != nil && !isNotFound(err) {
		return err
	}
	if end != 0 && end != last+1 {
		return damaged(dir, "the log ends at %d, but was closed at %d", last, end-1)
	}
	return nil
}

// walSegments returns the segments that have a file, oldest first.
func walSegments(db *checksummedStore) ([]walSegment, error) {
	text, err := db.Get(keyWALSegments)
	if isNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var list struct{ Segments []walSegment }
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, damaged(db.path, "the list of segments: %w", err)
	}
	made, err := db.GetUint64(keyWALMade)
	if err != nil && !isNotFound(err) {
		return nil, err
	}
	if n := len(list.Segments); n > 0 && list.Segments[n-1].ID >= made { // the node died before it made the file
		return list.Segments[:n-1], nil
	}
	return list.Segments, nil
}
