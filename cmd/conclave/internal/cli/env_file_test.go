package cli

import (
	"strings"
	"testing"
)

func TestCheckEnvFile_RefusesAnEnvFileWithCRWithoutQuotingIt(t *testing.T) {
	err := checkEnvFile([]string{"CONCLAVE_SERVER=https://a\rCONCLAVE_KEY=app\rCONCLAVE_SECRET=hush\r"})
	if err == nil || strings.Contains(err.Error(), "hush") || !strings.Contains(err.Error(), "CONCLAVE_SERVER has") {
		t.Errorf("got %v", err)
	}
	if err := checkEnvFile([]string{"CONCLAVE_KEY=app\r", "CONCLAVE_POLICY=a:\r\n  b: 1\r\n", "PS1=a\rb"}); err != nil {
		t.Errorf("got %v for CRLF, and for another program's variable", err)
	}
}
