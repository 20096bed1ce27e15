package e2e

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"conclave/access/token"
	"conclave/cmd/conclave/internal/cli"
)

// savedWays returns a text as editors and shells save it.
func savedWays(text string) map[string]string {
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	var little, big []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + windows)) {
		little, big = append(little, byte(unit), byte(unit>>8)), append(big, byte(unit>>8), byte(unit))
	}
	return map[string]string{
		"Notepad": "\ufeff" + windows, "PowerShell": string(little), "big-endian": string(big),
		"CR": strings.ReplaceAll(text, "\n", "\r"), "no last line break": strings.TrimSpace(text),
		"spaces": "\n" + strings.ReplaceAll(text, "\n", " \n") + "\n",
	}
}

func TestFiles_give_the_same_however_they_were_saved(t *testing.T) {
	t.Chdir(newCertificates(t, "n1"))
	files := map[string]string{
		"config": "keys: keys\nkey: 007\nuser: jürgen\n",
		"keys":   "keys:\n  - id: 007\n    secret_file: secret\n",
		"secret": "a secret of the test, 32 bytes or more\n",
		"policy": "roles:\n  010:\n    read: [müde, 007, yes]\n    write: \"no\"\n",
		"value":  "\"müde\"\n",
		"token":  "a.b.c\n",
	}
	for _, name := range []string{"n1.pem", "ca.crt"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	saveFile(t, "clean/keys", files["keys"])
	saveFile(t, "clean/secret", files["secret"])
	clean, err := token.Open("clean/keys", token.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer clean.Close()
	for way := range savedWays("") {
		for name, text := range files {
			saveFile(t, name, savedWays(text)[way])
		}
		_, out, errs := runWithInput(t.Context(), "", "token", "new", "--config", "config")
		if id, err := clean.Verify(t.Context(), out); err != nil || id.Who.User != "jürgen" {
			t.Errorf("%s: config, keys and secret: %v, %s", way, err, errs)
		}
		for _, path := range []string{"policy", "-"} {
			got, err := cli.ReadPolicy(path, strings.NewReader(savedWays(files["policy"])[way]), io.Discard)
			if string(got) != `{"roles":{"010":{"read":["müde","007","yes"],"write":"no"}}}` {
				t.Errorf("%s: policy: %s, %v", way, got, err)
			}
		}
		got, err := argument("-", false, strings.NewReader(savedWays(files["value"])[way]))
		if string(bytes.TrimSpace(got)) != `"müde"` {
			t.Errorf("%s: value: %s, %v", way, got, err)
		}
		if _, err := (&cli.Connection{CA: "ca.crt", TokenFile: "token"}).Config(); err != nil {
			t.Errorf("%s: authority and token: %v", way, err)
		}
		if code, errs := serveChecks(t, "--cert", "n1.pem"); code != cli.ExitDone {
			t.Errorf("%s: certificate: %s", way, errs)
		}
	}
}

func TestRun_names_the_cause_of_a_local_mistake(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("CONCLAVE_SERVER", freeAddr(t))
	t.Setenv("CONCLAVE_PATIENCE", "0")
	for _, c := range []struct{ line, file, want string }{
		{"policy set file", "roles: {g: {read: m\xfcde}}", "save it as UTF-8"},
		{"policy set -", "roles:\n  g:\n    read: *\n", `line 3: a * at the start of a value needs quotes`},
		{"policy set file", "roles: {g: {read: yes}}", "write true to allow read"},
		{"policy set file", "roles: {g: {send: Off}}", "leave the line out"},
		{"policy set ~/file", "", "only a shell replaces ~"},
		{"put demo k - --string", "m\xfcde", "save it as UTF-8"},
		{"put demo k m\xfcde --string", "", "not UTF-8"},
		{"policy revoke --user j\xfcrgen", "", "not UTF-8"},
		{"put demo k -", "{\n\"a\": 1,\n}", "line 3: remove the comma"},
		{"put demo k -", "// a\n1", "comments"},
		{"policy set -", "```yaml\nroles: {}\n```", "Markdown"},
		{"dev --timeout 1ms", "", "want 5ms"},
		{"dev --log-level loud", "", "want debug"},
		{"put demo k “a”", "", "typographic"},
		{"put demo k -5", "", "-- -5"},
		{"get demo -store a", "", "write --store"},
		{"get demo --stor a", "", "did you mean --store?"},
		{"get demo --config file", "token_file: x", "did you mean token-file?"},
		{"get demo --config file", "CONCLAVE_STORE=x", "a colon and a space"},
		{"get demo --server http://u:HID/DEN@localhost", "", `"http://localhost"`},
		{"serve --replica false", "", "--replica=false"},
		{"snapshot save absent/backup", "", "there is no directory absent"},
		{"snapshot save file/backup", "", "not a directory"},
		{"debug absent/report", "", "there is no directory absent"},
		{"snapshot inspect file", "\x1f\x8b\x08", "gzip file: unpack it"},
		{"snapshot inspect .", "", "has no complete backup"},
		{"recover --data file", "", "file"},
		{"cert new --nodes n1 --out ~/certs", "", "only a shell replaces ~"},
	} {
		saveFile(t, "file", c.file)
		code, _, errs := runWithInput(t.Context(), c.file, strings.Fields(c.line)...)
		if code != cli.ExitUsage || !strings.Contains(errs, c.want) || strings.Contains(errs, "HID") {
			t.Errorf("%s: exit code %d, %s, want %s", c.line, code, errs, c.want)
		}
	}
}

func TestReadPolicy_warns_of_words_that_are_only_text(t *testing.T) {
	var warnings strings.Builder
	text := "limits: {peers: 5}\nroles:\n  g:\n    read: all\n    lock: a, b\n    write: [{key: a, while: {open: yes, end: 1}}]"
	if _, err := cli.ReadPolicy("-", strings.NewReader(text), &warnings); err != nil || strings.Count(warnings.String(), "warning") != 3 {
		t.Errorf("got %v, %s", err, &warnings)
	}
}
