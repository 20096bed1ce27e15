package token_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"conclave/internal/tier"
)

func TestVerifier_takes_the_tokens_of_the_migration_pages(t *testing.T) {
	tier.Long(t)
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("this test needs Node.js")
	}
	t.Setenv("ROOMS_SECRET", secret)
	for _, vendor := range []string{"daily", "realtimekit"} {
		page, err := os.ReadFile("../../docs/migrating-" + vendor + ".md")
		if err != nil {
			t.Fatal(err)
		}
		parts := regexp.MustCompile("(?s)## Tokens.*?```js(.*?)```.*?`(keys: .*?)`").FindStringSubmatch(string(page))
		if parts == nil {
			t.Fatalf("the page for %s has no code and keys file", vendor)
		}
		code := strings.Replace(parts[1], "@conclave/server", "../../sdk/built/packages/server/index.js", 1)
		text, err := exec.Command("node", "--input-type=module", "-e",
			code+"console.log(await conclaveToken('demo', 'ada', 'host'))").Output()
		if err != nil {
			t.Fatal(err)
		}
		f := newFolder(t)
		f.now = time.Now()
		id, err := f.open(parts[2]).Verify(t.Context(), string(text))
		if err != nil || id.Who.User != "ada" || id.Who.Role != "host" || id.Profile != vendor || !id.Covers("demo") {
			t.Errorf("%s: got %+v, %v", vendor, id, err)
		}
	}
}
