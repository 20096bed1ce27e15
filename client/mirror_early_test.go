package client

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestMirror_holds_early_messages_for_its_first_listeners(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		starting := async(func() (*Mirror, error) { return r.Mirror(t.Context()) })
		watch := k.next("watch")
		k.ok(watch, `{"rev":10}`)
		k.send(`{"snapshot":{"session":"s1"},"for":%d,"rev":10,"more":false}`, watch.ID)
		m, err := starting.wait()
		if err != nil {
			t.Fatal(err)
		}
		say := func(rev int, id string) {
			k.send(`{"events":[{"type":"message","topic":"t","id":%q,"data":%d,"rev":%[2]d}],"rev":%[2]d}`, id, rev)
			synctest.Wait()
		}
		heard := make(chan string) // a delivery inside OnChange would block it
		listen := func(name string) {
			m.OnChange(func(u Update) {
				for _, e := range u.Events {
					heard <- name + string(e.Data)
				}
				for _, e := range u.Ephemeral {
					heard <- name + string(e.Data)
				}
			})
		}
		say(11, "")
		say(12, "m1")
		k.send(`{"ephemeral":[{"topic":"t","data":0}]}`)
		synctest.Wait()
		listen("a")
		got := <-heard + <-heard
		time.Sleep(earlyFor)
		listen("b")
		say(13, "")
		got += <-heard + <-heard
		if want := "a11a0a13b13"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		k.leave(r)
	})
}
