package web

import "testing"

func TestParseOrigin(t *testing.T) {
	for text, want := range map[string]string{
		"HTTPS://App.Example:443/": "https://app.example", "http://[::1]:80": "http://[::1]",
		"http://a:443": "http://a:443", "http://a:8080/": "http://a:8080",
		"capacitor://localhost": "capacitor://localhost", "*": "*", "null": "null",
		"a.example": "", "https://a/b": "", "https://*.a": "", "wss://a": "", "https://bücher.example": "",
		"https://a https://b": "", "https://u:p@a": "",
	} {
		if got, err := ParseOrigin(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}
