// Package errno compares errors with POSIX error numbers on all platforms. On Windows, constants such as
// syscall.ECONNREFUSED exist and compile, but the system reports other numbers, so errors.Is never finds them. Code
// that is built for every platform must use Is instead. The package has no goroutines.
package errno

import (
	"errors"
	"io/fs"
	"runtime"
	"slices"
	"syscall"
)

// firstWinsock is the lowest Winsock error. No other platform has numbers in this range.
const firstWinsock = 10000

// onWindows maps POSIX errors to the Windows system error codes with the same meaning.
var onWindows = map[syscall.Errno][]syscall.Errno{
	syscall.EACCES:        {10013},       // WSAEACCES
	syscall.EADDRINUSE:    {10048},       // WSAEADDRINUSE
	syscall.EADDRNOTAVAIL: {10049},       // WSAEADDRNOTAVAIL
	syscall.ECONNREFUSED:  {10061, 1225}, // WSAECONNREFUSED, ERROR_CONNECTION_REFUSED
	syscall.ECONNRESET:    {10054, 64},   // WSAECONNRESET, ERROR_NETNAME_DELETED
	syscall.EPIPE:         {10053},       // WSAECONNABORTED, for a write after the peer has closed
	syscall.EISDIR:        {1},           // ERROR_INVALID_FUNCTION, for reading a directory
	syscall.ELOOP:         {1921},        // ERROR_CANT_RESOLVE_FILENAME
	syscall.ENAMETOOLONG:  {206, 123},    // ERROR_FILENAME_EXCED_RANGE, ERROR_INVALID_NAME
	syscall.ENOEXEC:       {193, 216},    // ERROR_BAD_EXE_FORMAT, ERROR_EXE_MACHINE_TYPE_MISMATCH
	syscall.ENOTDIR:       {267},         // ERROR_DIRECTORY
	syscall.EROFS:         {19},          // ERROR_WRITE_PROTECT
}

// Is reports whether err is one of the POSIX errors, or this platform's equivalent of one.
func Is(err error, wanted ...syscall.Errno) bool { return isOn(runtime.GOOS, err, wanted) }

// IsSystemFault reports whether a file operation has failed for a reason that may pass, such as a failing disk or too
// many open files. That excludes a path that is missing, forbidden, malformed or of the wrong type.
func IsSystemFault(err error) bool {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok {
		return false
	}
	number, ok := errors.AsType[syscall.Errno](failed)
	return ok && !number.Is(fs.ErrNotExist) && !number.Is(fs.ErrExist) && !number.Is(fs.ErrPermission) &&
		!Is(number, syscall.ENOTDIR, syscall.EISDIR, syscall.ENAMETOOLONG, syscall.ELOOP, syscall.EINVAL, syscall.ENXIO,
			syscall.EROFS)
}

func isOn(system string, err error, wanted []syscall.Errno) bool {
	got, _ := errors.AsType[syscall.Errno](err)
	ofWindows := system == "windows" || got >= firstWinsock
	return slices.ContainsFunc(wanted, func(want syscall.Errno) bool {
		return errors.Is(err, want) || ofWindows && slices.Contains(onWindows[want], got)
	})
}
