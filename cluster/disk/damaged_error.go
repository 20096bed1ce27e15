package disk

import "fmt"

// DamagedError says that the disk has changed a file of the data folder. The node neither starts nor continues with
// such a folder: nothing in it can be trusted, least of all the node's vote.
type DamagedError struct {
	Path string
	Err  error
}

func (e *DamagedError) Error() string { return fmt.Sprintf("%s is damaged: %v", e.Path, e.Err) }
func (e *DamagedError) Unwrap() error { return e.Err }

// Damaged returns the path of the file.
func (e *DamagedError) Damaged() string { return e.Path }

func damaged(path, format string, args ...any) error {
	return &DamagedError{path, fmt.Errorf(format, args...)}
}
