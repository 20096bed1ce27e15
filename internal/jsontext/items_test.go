package jsontext

import "testing"

func TestItemIndex_ResetForgetsTheArrayAndKeepsTheBuffers(t *testing.T) {
	var x ItemIndex
	x.Read([]byte(`[1,"a",{"b":2},30]`))
	x.Add([]byte(`[40]`))

	array := []byte(`[30,7]`)
	if n := testing.AllocsPerRun(10, func() { x.Reset(); x.Read(array) }); n > 0 {
		t.Errorf("reading a smaller array made %v allocations", n)
	}
	if got, want := string(x.Remove([]byte(`["a",7.0]`))), `[30]`; got != want {
		t.Errorf("after Remove: got %s, want %s", got, want)
	}
	if got, want := string(x.Add([]byte(`[1,3e1,{"b":2}]`))), `[30,1,{"b":2}]`; got != want {
		t.Errorf("after Add: got %s, want %s", got, want)
	}
}
