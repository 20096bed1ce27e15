package repotest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fencedCode   = regexp.MustCompile("(?ms)^ *```.*?^ *```|`[^`\n]*`")
	markdownLink = regexp.MustCompile(`\]\(([^)\s:]+)\)`) // without a scheme
	anyHeading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN _-]`)
)

// anchors returns the anchors that GitHub makes of a page's headings.
func anchors(page []byte) (all []string) {
	for _, m := range anyHeading.FindAllSubmatch(page, -1) {
		all = append(all, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(string(m[1])), ""), " ", "-"))
	}
	return all
}

// Released alerts, error messages and other people's pages link to these.
func TestManual_published_anchors_keep_working(t *testing.T) {
	published, err := os.ReadFile("testdata/anchors.txt")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(root)
	for _, link := range strings.Fields(string(published)) {
		file, anchor, _ := strings.Cut(link, "#")
		if page, _ := os.ReadFile(file); !slices.Contains(anchors(page), anchor) {
			t.Errorf("%s is gone: keep that heading", link)
		}
	}
}

func TestManual_every_link_resolves(t *testing.T) {
	t.Chdir(root)
	links := 0
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return nil // other parts of the suite make and remove directories meanwhile
		case d.IsDir() && path != "." && (strings.HasPrefix(d.Name(), ".") ||
			slices.Contains([]string{"node_modules", "built", "dist", "target"}, d.Name())):
			return fs.SkipDir
		case filepath.Ext(path) != ".md":
			return nil
		}
		page, err := os.ReadFile(path)
		for _, m := range markdownLink.FindAllSubmatch(fencedCode.ReplaceAll(page, nil), -1) {
			links++
			file, anchor, _ := strings.Cut(string(m[1]), "#")
			target := filepath.Join(filepath.Dir(path), file)
			if file == "" {
				target = path
			}
			text, _ := os.ReadFile(target)
			if _, err := os.Stat(target); err != nil || anchor != "" && !slices.Contains(anchors(text), anchor) {
				t.Errorf("%s links to %s, which does not exist", path, m[1])
			}
		}
		return err
	})
	if err != nil || links < 100 {
		t.Fatalf("%d links were checked: %v", links, err)
	}
}
