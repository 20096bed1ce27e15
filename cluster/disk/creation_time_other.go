//go:build !linux

package disk

// creationTime returns 0: this version does not know when a file was made.
func creationTime(string) (uint64, error) { return 0, nil }
