package api

import "testing"

func TestServer_Closing_is_closed_when_Close_begins(t *testing.T) {
	s := newTestServer(t, Config{})
	select {
	case <-s.Closing:
		t.Fatal("it is closed before Close")
	default:
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	select {
	case <-s.Closing:
	default:
		t.Error("it is still open")
	}
}
