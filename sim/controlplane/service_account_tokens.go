package controlplane

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the signatures of service account tokens (pkg/serviceaccount/jwt.go, legacy.go, v1.34): a JSON Web Token is valid
// only for a server that has the public key of its signer. A signature is a hash of the key's identifier and the token.

// TokenRefreshInterval is when a kubelet replaces a pod's token: after 80% of an hour (pkg/kubelet/token).
const TokenRefreshInterval = 48 * time.Minute

// LegacyTokenIssuer is the issuer of the tokens in Secrets.
const LegacyTokenIssuer = "kubernetes/serviceaccount"

// LegacyTokenClaims holds the claims of a token in a Secret, other than its issuer and subject.
type LegacyTokenClaims struct {
	Namespace   string    `json:"kubernetes.io/serviceaccount/namespace,omitempty"`
	SecretName  string    `json:"kubernetes.io/serviceaccount/secret.name,omitempty"`
	AccountName string    `json:"kubernetes.io/serviceaccount/service-account.name,omitempty"`
	AccountUID  types.UID `json:"kubernetes.io/serviceaccount/service-account.uid,omitempty"`
}

// SignLegacyToken returns a token that does not expire.
func SignLegacyToken(key hardware.KeyID, claims LegacyTokenClaims) string {
	return SignToken(key, struct {
		Issuer string `json:"iss"`
		LegacyTokenClaims
		Subject string `json:"sub"`
	}{LegacyTokenIssuer, claims, "system:serviceaccount:" + claims.Namespace + ":" + claims.AccountName})
}

// SignToken returns a token with the given claims, which must be encodable as JSON.
func SignToken(key hardware.KeyID, claims any) string {
	body, err := json.Marshal(claims)
	sim.Assert(err == nil, "claims have a form in JSON: %v", err)
	encode := base64.RawURLEncoding.EncodeToString
	id := sha256.Sum256([]byte(key))
	signed := encode([]byte(`{"alg":"RS256","kid":"`+encode(id[:])+`"}`)) + "." + encode(body)
	return signed + "." + tokenSignature(key, signed)
}

// tokenSignature returns an encoded signature of 256 bytes, like that of kubeadm's RSA keys.
func tokenSignature(key hardware.KeyID, signed string) string {
	var signature []byte
	for sum := sha256.Sum256([]byte(string(key) + signed)); len(signature) < 256; sum = sha256.Sum256(sum[:]) {
		signature = append(signature, sum[:]...)
	}
	return base64.RawURLEncoding.EncodeToString(signature)
}

// sealLength is the number of characters at the beginning of a signature that the simulation ignores. SealToken replaces them with
// an HMAC, called the seal.
const sealLength = 32

// splitAtSeal returns the parts of a token before and after its seal. ok is false if the text is not a signed token.
func splitAtSeal(token string) (before, after string, ok bool) {
	start := strings.LastIndexByte(token, '.') + 1
	if start == 0 || len(token) <= start+sealLength {
		return token, "", false
	}
	return token[:start], token[start+sealLength:], true
}

// SealToken returns the token with a message authentication code in its signature. Anyone who knows the seed can forge the
// simulated signature, but the seal requires the secret key. The simulation ignores the seal, so a replay needs no key. Text that
// is not a signed token is returned unchanged.
func SealToken(token string, key []byte) string {
	before, after, ok := splitAtSeal(token)
	if !ok {
		return token
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(before + after))
	return before + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))[:sealLength] + after
}

// IsSealed reports whether a token was sealed with the key.
func IsSealed(token string, key []byte) bool {
	_, _, ok := splitAtSeal(token)
	return ok && hmac.Equal([]byte(token), []byte(SealToken(token, key)))
}

// SameToken reports whether two tokens are equal, ignoring the HMAC that SealToken adds.
func SameToken(a, b string) bool {
	beforeA, afterA, _ := splitAtSeal(a)
	beforeB, afterB, _ := splitAtSeal(b)
	return beforeA == beforeB && afterA == afterB
}

// ParseToken decodes a token's claims without verifying them, and reports whether it is a JSON Web Token.
func ParseToken(token string, claims any) bool {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return false
	}
	body, err := base64.RawURLEncoding.DecodeString(parts[1])
	return err == nil && json.Unmarshal(body, claims) == nil
}

// VerifyToken returns the error of an API server of the given release unless one of the keys has signed the token.
func VerifyToken(keys []hardware.KeyID, token string, release *api.Release) error {
	if i := strings.LastIndexByte(token, '.'); i >= 0 {
		for _, key := range keys {
			if SameToken(token, token[:i+1]+tokenSignature(key, token[:i])) {
				return nil
			}
		}
	}
	if !release.TokenErrorsNameGoJoseFork {
		return errors.New("square/go-jose: error in cryptographic primitive")
	}
	return errors.New("go-jose/go-jose: error in cryptographic primitive")
}

// ReadPrivateKey reads a key file of process p, with the errors of client-go's keyutil.PrivateKeyFromFile.
func ReadPrivateKey(p *hardware.Process, path string) (hardware.KeyID, error) {
	text, err := p.ReadFile(path)
	if err != nil {
		return "", err
	}
	key, err := hardware.ParsePrivateKey(text)
	if err != nil {
		return "", fmt.Errorf("error reading private key file %s: %w", path, err)
	}
	return key, nil
}
