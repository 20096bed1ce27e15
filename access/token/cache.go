package token

import (
	"maps"
	"sync"
)

// maxCached bounds the tokens in a cache. Any others are verified each time.
const maxCached = 64

// cache has tokens that a keyring has accepted in the present second, because a backend sends the same one with each
// request. The times in a token are whole seconds, so the verdict cannot change within one.
type cache struct {
	mu     sync.Mutex
	second int64
	tokens map[string]*Identity
}

// get returns nil for a token that it does not have.
func (c *cache) get(token string, second int64) *Identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	if id := c.tokens[token]; id != nil && second == c.second {
		return id.clone()
	}
	return nil
}

func (c *cache) put(token string, second int64, id *Identity) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tokens == nil || second != c.second {
		c.second, c.tokens = second, map[string]*Identity{}
	}
	if len(c.tokens) < maxCached {
		c.tokens[token] = id.clone()
	}
}

// clone returns a copy that a caller may change.
func (id *Identity) clone() *Identity {
	own := *id
	own.Who.Vars = maps.Clone(id.Who.Vars)
	return &own
}
