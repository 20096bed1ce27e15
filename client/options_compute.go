package client

import "conclave/client/wire"

// ErrBound is the ErrConflict of a write whose result would be beyond its Min, Max or MaxLength. Nothing was changed,
// and Transact does not try again.
var ErrBound error = &wire.Error{Code: wire.Conflict, Details: map[string]any{"reason": "bound"}}

// Min makes Add fail with ErrBound if the sum would be less than n. Like all bounds, it needs the right to read the key.
func Min(n any) WriteOption {
	return writeFunc(func(c *change) (err error) { c.Min, err = encode("minimum of", c.Key, n); return err })
}

// Max makes Add fail with ErrBound if the sum would be greater than n.
func Max(n any) WriteOption {
	return writeFunc(func(c *change) (err error) { c.Max, err = encode("maximum of", c.Key, n); return err })
}

// MaxLength makes Append fail with ErrBound if the array would have more than n items.
func MaxLength(n int) WriteOption {
	return writeFunc(func(c *change) error { c.MaxLength = &n; return nil })
}

// Path makes Add, Append or Remove work on a field in nested objects. Add and Append create missing fields. Add returns
// the field's sum, and the others the key's whole value. It needs the right to read the key.
func Path(fields ...string) WriteOption {
	return writeFunc(func(c *change) error {
		for _, field := range fields {
			if err := checkText("path", field); err != nil {
				return err
			}
		}
		c.Path = append([]string(nil), fields...)
		return nil
	})
}

// Initial is the value from which Add, Append, Remove or Update starts if the key does not exist.
func Initial(value any) WriteOption {
	return writeFunc(func(c *change) (err error) {
		c.Initial, err = encode("initial value of", c.Key, value)
		return err
	})
}

// computeOptions returns the options of this file that are set, as the fields of a request.
func (c *change) computeOptions() map[string]any {
	fields := map[string]any{}
	add := func(name string, value any, isSet bool) {
		if isSet {
			fields[name] = value
		}
	}
	add("initial", c.Initial, c.Initial != nil)
	add("path", c.Path, c.Path != nil)
	add("min", c.Min, c.Min != nil)
	add("max", c.Max, c.Max != nil)
	add("max_length", c.MaxLength, c.MaxLength != nil)
	return fields
}
