package fsm

import (
	"reflect"
	"testing"

	"conclave/internal/tier"
)

// Each member, found by reflection, is long alone: one that Size leaves out makes the encoding longer than the bound.
func TestSize_IsAnUpperBoundForEachMember_NoRace(t *testing.T) {
	tier.NoRace(t)
	for _, thing := range []interface{ Size() int }{new(Command), new(Batch), new(Control)} {
		v := reflect.ValueOf(thing).Elem()
		members := 0
		eachText(v, v.Type().Name(), func(member string) {
			members++
			data, err := encMode.Marshal(thing)
			if err != nil {
				t.Fatal(err)
			}
			if got := thing.Size(); got < len(data) {
				t.Errorf("with a long %s: Size is %d, the encoding has %d bytes", member, got, len(data))
			}
		})
		if members < 8 {
			t.Errorf("%T: found %d members", thing, members)
		}
	}
}

// eachText calls f once for each text below v, which is long then, while all numbers are at their longest and all
// other texts are empty.
func eachText(v reflect.Value, name string, f func(name string)) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			setNumbers(v.Field(i))
		}
		for i := range v.NumField() {
			if member := v.Type().Field(i); member.Tag.Get("cbor") != "-" {
				eachText(v.Field(i), name+"."+member.Name, f)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		eachText(v.Elem(), name, f)
		v.SetZero()
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{longText: "", "": longText}))
		f(name)
		v.SetZero()
	case reflect.String:
		v.SetString(longText)
		f(name)
		v.SetString("")
	case reflect.Slice:
		const many = 300 // more than the slack of all heads together
		v.Set(reflect.MakeSlice(v.Type(), many, many))
		if v.Type().Elem().Kind() == reflect.Uint8 {
			v.SetBytes([]byte(longText))
			f(name)
		} else {
			for i := range many {
				setNumbers(v.Index(i))
			}
			f(name)
			eachText(v.Index(0), name, f)
		}
		v.SetZero()
	}
}

var longText = string(make([]byte, 100_000))

// setNumbers sets the numbers in v to what takes most bytes.
func setNumbers(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			setNumbers(v.Field(i))
		}
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1 << 62)
	case reflect.Uint8, reflect.Uint64:
		v.SetUint(1<<v.Type().Bits() - 1)
	}
}
