//go:build unix

package scenarios

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// clientSources has the source files of each column of the manual's table of features.
var clientSources = map[string]string{
	"typescript": "sdk/client/src/*.ts",
	"go":         "client/*.go",
	"python":     "sdk/python/src/conclave/*.py",
	"dart":       "sdk/dart/conclave/lib/src/*.dart",
	"kotlin":     "sdk/kotlin/src/main/kotlin/conclave/*.kt",
	"swift":      "sdk/swift/Sources/Conclave/*.swift",
}

// featureScenarios has the scenario that runs each feature which some client lacks.
var featureScenarios = map[string]string{
	"fenced handle":    "L7-fenced-handle",
	"the sum of `add`": "W10-own-sum",
	"the room's clock": "C12-late-welcome",
	"presence":         "W7-presence",
	"connection check": "C5-wake",
}

// A name in the table is in the client's code, and a cell says "no" exactly if the client skips the feature's scenario.
func TestFeatures_table_is_true(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/contributing/writing-a-client.md")
	must(t, err)
	scenarios, err := loadScenarios()
	must(t, err)
	var rows [][]string
	for _, m := range regexp.MustCompile(`(?m)^\| (.*) \|$`).FindAllStringSubmatch(string(page), -1) {
		rows = append(rows, strings.Split(m[1], " | "))
	}
	if len(rows) < 2+len(featureScenarios) || len(rows[0]) != 1+len(clientSources) {
		t.Fatalf("got the table %q, want a column for each client and a row for each feature", rows)
	}
	for column, title := range rows[0][1:] {
		language := strings.ToLower(title)
		words := wordsOfCode(t, clientSources[language])
		for _, row := range rows[2:] {
			feature, cell := row[0], row[1+column]
			at := slices.IndexFunc(scenarios, func(s *scenario) bool { return s.Name == featureScenarios[feature] })
			if lacks := at >= 0 && scenarios[at].Skip[language] != ""; lacks != (cell == "no") {
				t.Errorf("%s, %s: the table says %s, but skipping its scenario is %t", title, feature, cell, lacks)
			}
			if cell != "no" && !words[strings.Trim(cell, "`")] {
				t.Errorf("%s, %s: the code has no %s", title, feature, cell)
			}
		}
	}
}

// wordsOfCode returns the identifiers in the files that match a pattern, without those of tests and comments.
func wordsOfCode(t *testing.T, pattern string) map[string]bool {
	files, err := filepath.Glob(filepath.Join(root, pattern))
	must(t, err)
	comments := regexp.MustCompile(`(?s:/\*\*.*?\*/|""".*?""")|(?m:^\s*(//|#).*)`)
	words := map[string]bool{}
	for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		code, err := os.ReadFile(file)
		must(t, err)
		for _, word := range regexp.MustCompile(`\w+`).FindAll(comments.ReplaceAll(code, nil), -1) {
			words[string(word)] = true
		}
	}
	return words
}
