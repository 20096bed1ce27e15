package token

import (
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// SignWithPrivateKey makes a token with the user, role and lifetime of c, without a keys file. privateFile has an
// Ed25519 key in PEM (PKCS #8), whose public key the servers know by id.
func SignWithPrivateKey(id, privateFile string, c Claims) (string, error) {
	private, err := readSigner(privateFile)
	if err != nil {
		return "", err
	}
	now := time.Now()
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
		"sub": c.User, "role": c.Role, "iat": jwt.NewNumericDate(now), "exp": jwt.NewNumericDate(now.Add(c.Lifetime)),
	})
	token.Header["kid"] = id
	text, err := token.SignedString(private)
	if err != nil {
		return "", fmt.Errorf("%s: want an Ed25519 key (openssl genpkey -algorithm ed25519): %w", privateFile, err)
	}
	return text, nil
}
