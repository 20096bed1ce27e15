package roomfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// ExplainDecoding rewrites an error of encoding/json that speaks of Go's types.
func ExplainDecoding(err error) error {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	want := "an object"
	switch wrong.Type.Kind() {
	case reflect.Int64:
		want = "an integer without a fraction or an exponent"
	case reflect.Bool:
		want = "true or false"
	case reflect.String:
		want = "a string"
	}
	if wrong.Field == "" {
		return fmt.Errorf("the text must be %s, got %.80s", want, wrong.Value)
	}
	return fmt.Errorf("%.300q must be %s, got %.80s", wrong.Field, want, wrong.Value)
}
