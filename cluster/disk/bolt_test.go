package disk

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

func TestLeanBolt_StoresTheBytesOfTheLibrary(t *testing.T) {
	library, err := raftboltdb.NewBoltStore(filepath.Join(t.TempDir(), dbName))
	if err != nil {
		t.Fatal(err)
	}
	defer library.Close()
	lean, ok := leanStore(library).(*leanBolt)
	if !ok {
		t.Fatal("this version of raft-boltdb keeps its database in another field")
	}
	logs := []*raft.Log{{Index: 1 << 63, Type: raft.LogNoop}}
	times := []time.Time{{}, time.Now(), time.Unix(1e9, 5).UTC(), time.Unix(2e9, 0).In(time.FixedZone("", 5400))}
	for i, n := range []uint64{0, 1, 31, 32, 127, 128, 255, 256, 65535, 65536, keptBufferBytes, 1<<32 - 1, 1 << 32} {
		logs = append(logs, &raft.Log{
			Index: n, Term: n, Type: raft.LogType(i % 6), AppendedAt: times[i%len(times)],
			Data: bytes.Repeat([]byte{byte(i)}, int(min(n, keptBufferBytes))), Extensions: make([]byte, i%5),
		})
	}
	stored := func(by raft.LogStore, logs []*raft.Log) (values [][]byte) {
		if err := by.StoreLogs(logs); err != nil {
			t.Fatal(err)
		}
		_ = lean.db.View(func(tx *bbolt.Tx) error {
			for _, l := range logs {
				value := tx.Bucket([]byte(logsBucket)).Get(binary.BigEndian.AppendUint64(nil, l.Index))
				values = append(values, bytes.Clone(value))
			}
			return nil
		})
		if err := library.DeleteRange(0, 1<<63); err != nil {
			t.Fatal(err)
		}
		return values
	}
	for _, some := range [][]*raft.Log{logs[:11], logs[:5], logs} { // a new buffer, the same again, one that is not kept
		want := stored(library, some)
		for i, got := range stored(lean, some) {
			if len(got) == 0 || !bytes.Equal(got, want[i]) {
				t.Errorf("entry %d:\ngot  %.150x\nwant %.150x", some[i].Index, got, want[i])
			}
			var read raft.Log
			parsed := parseLog(want[i], &read)
			if again, _ := appendLog(nil, &read); !parsed || !bytes.Equal(again, want[i]) {
				t.Errorf("entry %d is not parsed as it was stored", some[i].Index)
			}
			if parseLog(got[:len(got)-1], &read) || parseLog(append(got, 0), &read) {
				t.Errorf("entry %d is parsed with another length", some[i].Index)
			}
		}
	}
	if cap(lean.buf) > keptBufferBytes {
		t.Errorf("a buffer of %d bytes stays", cap(lean.buf))
	}
}
