package client

import (
	"encoding/json"
	"fmt"
	"time"
)

// lockOptions are what the options of a lock add up to.
type lockOptions struct {
	store    string
	ttl      time.Duration // 0: none given
	wait     time.Duration
	data     json.RawMessage
	onDetach bool
	shared   bool
	passive  bool
	permits  int
	delay    time.Duration
	onStatus func(LockStatus)
	request  requestOptions
	instance string
	named    bool // the caller has chosen the owner

	inherited       uint64 // the fence of an enclosing holder's grant
	choosesInstance bool   // the call has LockInstance or LockInherited, so the client's own instance is not sent
}

const (
	longestWait = 24 * time.Hour          // of one request. A longer wait asks again
	noLimit     = 100 * 365 * longestWait // the wait of a lock that only its context bounds
)

func newLockOptions(wait time.Duration, opts []LockOption) (lockOptions, error) {
	o := lockOptions{wait: wait}
	for _, opt := range opts {
		if err := opt.lock(&o); err != nil {
			return o, err
		}
	}
	return o, nil
}

// mode is the protocol's name of the lock's mode, "" for the default.
func (o *lockOptions) mode() string {
	if o.shared {
		return "shared"
	}
	return ""
}

// Wait bounds how long to wait for the lock. After that the error is ErrLockTimeout.
// With 0 the call does not wait: if the lock is held, the error is ErrLocked.
func Wait(d time.Duration) LockOption {
	return lockFunc(func(o *lockOptions) error { o.wait = min(d, noLimit); return tooShort("Wait", d) })
}

// LockInstance replaces the random id with which each HTTP tells its locks from those of other processes that use the
// same LockOwner. Instances wait for each other, and one that gives up frees nothing. The id has at most 64 bytes. A
// call with the empty id shares its owner's grant with every instance, as Acquire does by default.
func LockInstance(id string) LockOption {
	return lockFunc(func(o *lockOptions) error { o.instance, o.choosesInstance = id, true; return nil })
}

// LockInherited names the fence with which a parent process holds this lock under the same LockOwner. A call over HTTP
// that fails or is interrupted releases what it may have acquired, but never that grant. Unlock does release it.
// The call sends no instance, unless it has LockInstance.
func LockInherited(fence uint64) LockOption {
	return lockFunc(func(o *lockOptions) error { o.inherited, o.choosesInstance = fence, true; return nil })
}

// LockData is a value that everybody sees with the lock.
func LockData(v any) LockOption {
	return lockFunc(func(o *lockOptions) (err error) {
		if o.data, err = marshal(v); err != nil {
			err = fmt.Errorf("encode lock data: %w", err)
		}
		return err
	})
}

// ReleaseOnDetach ends the lock as soon as the connection of the Room breaks. Without it, the lock
// lasts until the peer's grace or the lease is over. HTTP has no connection that could break, so it
// refuses this option.
func ReleaseOnDetach() LockOption {
	return lockFunc(func(o *lockOptions) error { o.onDetach = true; return nil })
}

// Passive says that the lock is no use of its room. Taking, holding and releasing it neither restarts nor suspends the
// room's idle timeout or linger, and the lock is lost when the room ends. The call opens no room, so it cannot have
// OpenLasting or OpenSession. It is for HTTP.
func Passive() LockOption {
	return lockFunc(func(o *lockOptions) error { o.passive = true; return nil })
}

// Shared takes the lock together with others that ask for it with Shared. A Room is one owner for
// the servers, so two goroutines of one Room still never hold it together.
func Shared() LockOption {
	return lockFunc(func(o *lockOptions) error { o.shared = true; return nil })
}

// Permits makes the lock a semaphore that up to n owners hold at the same time. All of them must
// ask with the same n. Two goroutines of one Room never hold it together.
func Permits(n int) LockOption {
	return lockFunc(func(o *lockOptions) error {
		if n < 1 {
			return fmt.Errorf("permits: %d is less than 1", n)
		}
		o.permits = n
		return nil
	})
}

// LockDelay keeps everybody from the lock for d, at most an hour, if this lease expires. It is for
// resources that cannot check fences: a late write of this holder has time to arrive before the
// next holder begins.
func LockDelay(d time.Duration) LockOption {
	return lockFunc(func(o *lockOptions) error { o.delay = d; return tooShort("LockDelay", d) })
}

// OnLockStatus calls f when the lock is in jeopardy, when it is safe again, and when it is lost or
// released. The calls come one after another, from the goroutine that renews the lock: f must
// return at once, and must not call Unlock.
func OnLockStatus(f func(LockStatus)) LockOption {
	return lockFunc(func(o *lockOptions) error { o.onStatus = f; return nil })
}
