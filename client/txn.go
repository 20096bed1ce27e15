package client

import (
	"encoding/json"
	"errors"
	"reflect"
	"time"
	"unicode/utf8"

	"conclave/client/wire"
)

// The parts of a Txn: conditions, then operations. They are about the store "default"; set Store on
// what they return for another one. Lock.Cond is the condition that a lock is held.

// RevIs holds if the last change of the key was at this revision; 0 means that the key is absent.
func RevIs(key string, rev uint64) Cond { return Cond{Key: key, If: wire.If{Rev: &rev}} }

// VersionIs holds if the key has this version; 0 means that the key is absent.
func VersionIs(key string, version uint64) Cond {
	return Cond{Key: key, If: wire.If{Version: &version}}
}

// Absent holds if the key does not exist.
func Absent(key string) Cond { return Cond{Key: key, If: wire.If{Absent: true}} }

// Exists holds if the key exists.
func Exists(key string) Cond { return Cond{Key: key, If: wire.If{Exists: true}} }

// SessionIs holds if this is the live session of the room.
func SessionIs(session string) Cond { return Cond{Session: session} }

// PutOp writes a value, as Room.Put does. Like all functions here that take a value, it panics if
// the value cannot be encoded as JSON. If that can happen, encode the value first and pass it as a
// json.RawMessage.
func PutOp(key string, value any) Op { return must(putOp(key, value)) }

// GetOp reads a key. Its result has the entry as JSON, null if the key does not exist.
func GetOp(key string) Op { return Op{Do: "get", Key: key} }

// DeleteOp deletes a key, as Room.Delete does.
func DeleteOp(key string) Op { return Op{Do: "delete", Key: key} }

// DeletePrefixOp deletes all keys that start with prefix, as Room.DeletePrefix does.
func DeletePrefixOp(prefix string) Op { return Op{Do: "delete", Prefix: &prefix} }

// UpdateOp adds to a value, as Room.Update does.
func UpdateOp(key string, value any) Op { return must(updateOp(key, value)) }

// AppendOp adds items to an array, as Room.Append does. Set Unique on it to add only items that the
// array does not have yet.
func AppendOp(key string, items any) Op { return must(itemsOp("append", key, items)) }

// RemoveOp removes items from an array, as Room.Remove does.
func RemoveOp(key string, items any) Op { return must(itemsOp("remove", key, items)) }

// AddOp adds to a number, as Room.Add does.
func AddOp(key string, by any) Op { return must(addOp(key, by)) }

// MergePatchOp applies a JSON merge patch (RFC 7396), as Room.MergePatch does.
func MergePatchOp(key string, patch any) Op { return must(mergePatchOp(key, patch)) }

// JSONPatchOp applies a JSON patch (RFC 6902), as Room.JSONPatch does.
func JSONPatchOp(key string, ops any) Op { return must(jsonPatchOp(key, ops)) }

// MergeOp writes some keys and deletes others, as Room.Merge does.
func MergeOp(set map[string]any, remove ...string) Op { return must(mergeOp(set, remove)) }

// ReplaceOp replaces the whole content of a store, as Room.Replace does.
func ReplaceOp(data map[string]any) Op { return must(replaceOp(data)) }

// SendOp sends a message to everybody in the room, as Room.Send does. Set To and Echo on it for
// other recipients.
func SendOp(topic string, data any) Op { return must(sendOp(topic, data)) }

// AcquireOp takes a lock without waiting; its result has the fence. The caller renews the lock.
// With a ttl of 0 the lock lasts as long as the peer.
func AcquireOp(key string, ttl time.Duration) Op {
	op := Op{Do: "acquire", Key: key}
	if ttl != 0 {
		op.TTLMs = new(ttl.Milliseconds())
	}
	return op
}

// ReleaseOp releases the lock that was granted with that fence.
func ReleaseOp(key string, fence uint64) Op { return Op{Do: "release", Key: key, Fence: &fence} }

func must(op operation) Op {
	// An invalid key may come from a user, so it does not panic. The operation has it in Key, and Txn refuses it.
	// Neither does an operand that encodeChange has refused. The operation lacks it, so the servers refuse the Txn.
	if op.err != nil && utf8.ValidString(op.Key) && !errors.Is(op.err, ErrBadRequest) {
		panic("client: " + op.err.Error())
	}
	return op.Op
}

// operation is an Op, or the error of a value that cannot be encoded.
type operation struct {
	Op
	err error
}

func putOp(key string, value any) operation {
	data, err := encode("value of", key, value)
	return operation{Op{Do: "put", Key: key, Value: data}, err}
}

func updateOp(key string, value any) operation {
	data, err := encodeChange("value of", key, value)
	return operation{Op{Do: "update", Key: key, Value: data}, err}
}

// encodeChange encodes the operand of an update or a merge patch, where null or a string would replace the whole value.
// A nil map, slice or pointer to a struct becomes an empty one. Only a json.RawMessage can say null.
func encodeChange(what, key string, v any) (json.RawMessage, error) {
	_, encodesItself := v.(json.Marshaler)
	t := reflect.TypeOf(v)
	if t != nil && t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 && !encodesItself {
		return nil, wire.Errorf(wire.BadRequest,
			"%s %q: a []byte would replace the value with a base64 string; pass JSON as a json.RawMessage", what, key)
	}
	data, err := encode(what, key, v)
	raw, isRaw := v.(json.RawMessage)
	if string(data) != "null" || len(raw) > 0 {
		return data, err
	}
	if t != nil && !isRaw {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		switch t.Kind() {
		case reflect.Map, reflect.Struct:
			return json.RawMessage("{}"), nil
		case reflect.Slice:
			return json.RawMessage("[]"), nil
		}
	}
	return nil, wire.Errorf(wire.BadRequest, "%s %q: nil would replace the value with null; use Put for that", what, key)
}

// itemsOp appends or removes items. A nil slice is an empty array.
func itemsOp(do, key string, items any) operation {
	data, err := encode("items of", key, items)
	if string(data) == "null" {
		data = json.RawMessage("[]")
	}
	return operation{Op{Do: do, Key: key, Values: data}, err}
}

func addOp(key string, by any) operation {
	data, err := encode("number for", key, by)
	return operation{Op{Do: "add", Key: key, By: data}, err}
}

func mergePatchOp(key string, patch any) operation {
	data, err := encodeChange("patch of", key, patch)
	if v := reflect.ValueOf(patch); err == nil && v.Kind() == reflect.Slice && v.IsNil() {
		return jsonPatchOp(key, data) // as a merge patch, the empty array would replace the value
	}
	return operation{Op{Do: "patch", Key: key, Merge: data}, err}
}

func jsonPatchOp(key string, ops any) operation {
	data, err := encode("patch of", key, ops)
	return operation{Op{Do: "patch", Key: key, Ops: data}, err}
}

func mergeOp(set map[string]any, remove []string) operation {
	if key := invalidKey(set); key != "" {
		return operation{Op{Do: "merge", Key: key}, checkText("key", key)}
	}
	data, err := encode("values of", "merge", orEmpty(set))
	return operation{Op{Do: "merge", Set: data, Delete: remove}, err}
}

func replaceOp(data map[string]any) operation {
	if key := invalidKey(data); key != "" {
		return operation{Op{Do: "replace", Key: key}, checkText("key", key)}
	}
	all, err := encode("values of", "replace", orEmpty(data))
	return operation{Op{Do: "replace", Data: all}, err}
}

func sendOp(topic string, data any) operation {
	encoded, err := encode("message on", topic, data)
	return operation{Op{Do: "send", Topic: topic, Data: encoded}, err}
}

// orEmpty makes an empty map of a nil one, which JSON would call null.
func orEmpty(m map[string]any) map[string]any {
	if m == nil {
		return map[string]any{}
	}
	return m
}
