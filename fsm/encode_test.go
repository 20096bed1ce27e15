package fsm

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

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
		b.Join(slices.Repeat([][]byte{must(EncodeCommand(&cmd))}, n))
		if !bytes.Equal(must(EncodeBatch(b)), must(encMode.Marshal(b))) {
			t.Error("the batch differs")
		}
		if !bytes.Equal(must(EncodeLogEntry(p)), must(encMode.Marshal(p))) {
			t.Error("the log entry differs")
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
			if cmd.isWrite() {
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
	if byHand < 1000 {
		t.Errorf("only %d commands were encoded by hand", byHand)
	}
}

// setAMember sets one member of a struct to any value. Structs in it are empty or have one member.
func setAMember(t *rapid.T, of reflect.Value) {
	setAny(t, of.Field(int(rapid.Uint64().Draw(t, "member")%uint64(of.NumField()))))
}

func setAny(t *rapid.T, v reflect.Value) {
	switch kind := v.Kind(); {
	case !v.CanSet() || kind == reflect.Map:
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
