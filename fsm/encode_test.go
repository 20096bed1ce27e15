package fsm

import (
	"bytes"
	"fmt"
	"io"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func TestBatch_JoinGivesTheBytesOfTheLibrary(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := fullProposal()
		p.Time, p.Term = rapid.Int64().Draw(t, "time"), rapid.Uint64().Draw(t, "term")
		p.Controls = p.Controls[:rapid.IntRange(0, 2).Draw(t, "controls")]
		b, cmd := &p.Batches[0], single("r", Caller{}, putOp("k", "1"))
		b.Node, b.Seq = rapid.String().Draw(t, "node"), rapid.Uint64().Draw(t, "seq")
		n := rapid.IntRange(0, 300).Draw(t, "commands")
		b.Commands = slices.Repeat([]Command{cmd}, n)
		batch, entry, size := must(encMode.Marshal(b)), must(encMode.Marshal(p)), b.Size()
		b.Commands = nil
		b.Join(slices.Repeat([][]byte{must(EncodeCommand(&cmd))}, n), n*cmd.Size())
		if !bytes.Equal(must(EncodeBatch(b)), batch) || b.Len() != n || b.Size() != size {
			t.Errorf("the batch differs, with %d commands and a size of %d", b.Len(), b.Size())
		}
		if !bytes.Equal(must(EncodeLogEntry(p)), entry) {
			t.Error("the log entry differs")
		}
	})
}

func TestBatchReader_Read(t *testing.T) {
	var reader BatchReader
	accept := func(*Batch) error { return nil }
	t.Run("a sealed batch stays as it is while later ones are read", func(t *testing.T) {
		var want, got []*Batch
		for _, n := range []int{3, 700, 1, 0, 3} {
			cmd := single("r", Caller{User: "ada"}, putOp(fmt.Sprint("k", n), fmt.Sprint(n)))
			b := &Batch{Node: "n2", Incarnation: 1, Seq: 9}
			b.Commands = append(b.Commands, slices.Repeat([]Command{cmd}, n)...)
			want, got = append(want, b), append(got, must(reader.Read(must(EncodeBatch(b)), func(seen *Batch) error {
				if d := cmp.Diff(b, seen); d != "" {
					t.Errorf("check (-want +got):\n%s", d)
				}
				return nil
			})))
		}
		for i, b := range got {
			if !bytes.Equal(must(EncodeBatch(b)), must(EncodeBatch(want[i]))) ||
				b.Len() != want[i].Len() || b.Size() != want[i].Size() {
				t.Errorf("batch %d differs, with %d commands and a size of %d", i, b.Len(), b.Size())
			}
		}
	})
	t.Run("an encoding that is larger than the size is replaced", func(t *testing.T) {
		long := func(major, n byte) []byte { return []byte{major<<5 | 27, 0, 0, 0, 0, 0, 0, 0, n} }
		data := slices.Concat(long(cborMap, 4), long(cborUint, 1), long(cborText, 1), []byte("n"),
			long(cborUint, 2), long(cborUint, 1), long(cborUint, 3), long(cborUint, 1),
			long(cborUint, 5), long(cborArray, 0))
		b := must(reader.Read(data, accept))
		if got := must(EncodeBatch(b)); len(data) <= b.Size() || len(got) > b.Size() {
			t.Errorf("%d bytes became %d, with a size of %d", len(data), len(got), b.Size())
		}
	})
	t.Run("it returns the error of check", func(t *testing.T) {
		data := must(EncodeBatch(&Batch{Node: "n2", Incarnation: 1, Seq: 9}))
		if b, err := reader.Read(data, func(*Batch) error { return io.EOF }); b != nil || err != io.EOF {
			t.Errorf("got %v, %v", b, err)
		}
	})
}

// Members are set by reflection, so the test also sets those that are added later.
func TestEncodeCommand_GivesTheBytesOfTheLibrary(t *testing.T) {
	byHand := 0
	check := func(t *rapid.T) {
		cmd := &Command{Txn: &Txn{Then: make([]Operation, 1)}}
		parts := []any{cmd, &cmd.Caller, cmd.Txn, &cmd.Txn.Then[0]}
		for range rapid.IntRange(0, 30).Draw(t, "members") {
			setAMember(t, reflect.ValueOf(rapid.SampledFrom(parts).Draw(t, "part")).Elem())
			if cmd.encodesByHand() {
				byHand++
			}
			if got, want := must(EncodeCommand(cmd)), must(encMode.Marshal(cmd)); !bytes.Equal(got, want) {
				t.Fatalf("got  %x\nwant %x", got, want)
			}
		}
	}
	for range 10 {
		rapid.Check(t, check)
	}
	least := 1000
	if testing.Short() { // rapid then runs a fifth of its cases
		least /= 5
	}
	if byHand < least {
		t.Errorf("only %d commands were encoded by hand", byHand)
	}
}

// setAMember sets one member of a struct to any value. Structs in it are empty or have one member.
func setAMember(t *rapid.T, of reflect.Value) {
	setAny(t, of.Field(int(rapid.Uint64().Draw(t, "member")%uint64(of.NumField()))))
}

func setAny(t *rapid.T, v reflect.Value) {
	switch kind := v.Kind(); {
	case !v.CanSet():
	case kind == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		setAny(t, key)
		setAny(t, value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		if rapid.Bool().Draw(t, "filled") {
			setAny(t, v.Elem())
		}
	case kind == reflect.Struct:
		setAMember(t, v)
	case kind == reflect.Slice:
		n := rapid.IntRange(0, 30).Draw(t, "length")
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range min(n, 2) {
			setAny(t, v.Index(i))
		}
	case kind == reflect.String:
		v.SetString(rapid.String().Draw(t, "string"))
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(rapid.Int64().Draw(t, "int"))
	default:
		v.SetUint(rapid.Uint64().Draw(t, "uint"))
	}
}
