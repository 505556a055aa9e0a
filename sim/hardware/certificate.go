package hardware

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Models X.509 certificates, signing requests and keys (RFC 5280, RFC 2986) and their PEM files: subject, issuer, validity
// period, alternative names and extended key usage. A key is an identifier, and a file lists its fields as plain text.
// Leaves out: cryptography, name constraints, revocation, and the contents of files made outside the simulation.

// KeyID identifies a key pair. A private key, its public key and its certificates have the same KeyID.
type KeyID string

// ColonSeparatedHex formats the identifier as openssl does, such as 0C:1F:73.
func (k KeyID) ColonSeparatedHex() string {
	var pairs []string
	for pair := range slices.Chunk([]byte(strings.ToUpper(string(k))), 2) {
		pairs = append(pairs, string(pair))
	}
	return strings.Join(pairs, ":")
}

// externalKeyID is the KeyID of all keys and certificates that were made outside the simulation.
const externalKeyID KeyID = "0000000000000000000000000000000000000000"

// NewKey generates a key pair that differs from all others. It does not depend on the seed.
func (m *Machine) NewKey() KeyID {
	m.generatedKeyCount++
	sum := sha256.Sum256([]byte(m.Name + "/" + strconv.Itoa(m.generatedKeyCount)))
	return KeyID(hex.EncodeToString(sum[:20]))
}

// KeyUsage is a set of extended key usages. The empty set allows every use.
type KeyUsage uint8

// The extended key usages of TLS.
const (
	ServerAuth KeyUsage = 1 << iota
	ClientAuth
	OtherUsage // any usage that TLS does not accept, such as codeSigning
)

// Certificate is a simplified X.509 certificate. It also holds the fields of a signing request.
type Certificate struct {
	Subject, Issuer string    // see CertificateSubject
	Key, IssuerKey  KeyID     // the certified key, and the key that signed the certificate
	NotBefore       time.Time // zero means no start date
	NotAfter        time.Time // zero means the certificate never expires
	IsCA            bool
	Usage           KeyUsage
	AltNames        []string // the subject alternative names: DNS names and IP addresses; see DNSNamePrefix
	Serial          uint64   // the serial number that the issuer chose, or 0; see SerialNumber
}

// DNSNamePrefix marks an element of AltNames as a DNS name although it looks like an IP address.
const DNSNamePrefix = "DNS:"

// Sign returns the given certificate as issued by the CA c.
func (c Certificate) Sign(template Certificate) Certificate {
	template.Issuer, template.IssuerKey = c.Subject, c.Key
	template.Serial = 0
	return template
}

// DNSNamesAndIPs splits the subject alternative names into DNS names and IP addresses.
func (c Certificate) DNSNamesAndIPs() (names, ips []string) {
	for _, name := range c.AltNames {
		if _, err := netip.ParseAddr(name); err == nil {
			ips = append(ips, name)
		} else {
			names = append(names, strings.TrimPrefix(name, DNSNamePrefix))
		}
	}
	return names, ips
}

// SerialNumber returns a number that identifies the certificate.
func (c Certificate) SerialNumber() uint64 {
	if c.Serial != 0 {
		return c.Serial
	}
	return xxhash.Sum64(c.encodeFields()) >> 1
}

// The types of PEM blocks.
const (
	certificateBlock = "CERTIFICATE"
	requestBlock     = "CERTIFICATE REQUEST"
	privateKeyBlock  = "RSA PRIVATE KEY"
	publicKeyBlock   = "PUBLIC KEY"
)

// PEM returns the contents of the certificate file.
func (c Certificate) PEM() []byte { return encodeBlock(certificateBlock, c.encodeFields()) }

// RequestPEM returns the contents of a signing request for the certificate's subject, key and alternative names.
func (c Certificate) RequestPEM() []byte {
	return encodeBlock(requestBlock, Certificate{Subject: c.Subject, Key: c.Key, AltNames: c.AltNames}.encodeFields())
}

// PrivateKeyPEM returns the contents of a private key's file.
func PrivateKeyPEM(key KeyID) []byte { return encodeBlock(privateKeyBlock, []byte("Key: "+key+"\n")) }

// PublicKeyPEM returns the contents of a public key's file.
func PublicKeyPEM(key KeyID) []byte { return encodeBlock(publicKeyBlock, []byte("Key: "+key+"\n")) }

func (c Certificate) encodeFields() []byte {
	text := make([]byte, 0, 320)
	add := func(name, value string) {
		if value != "" {
			text = append(append(append(append(text, name...), ": "...), value...), '\n')
		}
	}
	if c.Serial != 0 {
		add("Serial", strconv.FormatUint(c.Serial, 10))
	}
	if c.Issuer != "" {
		add("Issuer", "CN="+c.Issuer)
	}
	if !c.NotBefore.IsZero() {
		add("Not Before", c.NotBefore.UTC().Format(time.RFC3339))
	}
	if !c.NotAfter.IsZero() {
		add("Not After", c.NotAfter.UTC().Format(time.RFC3339))
	}
	add("Subject", "CN="+c.Subject)
	add("Alternative Names", strings.Join(c.AltNames, " "))
	if c.IsCA {
		add("Usage", "certSign")
	}
	if c.Usage&ServerAuth != 0 {
		add("Usage", "serverAuth")
	}
	if c.Usage&ClientAuth != 0 {
		add("Usage", "clientAuth")
	}
	if c.Usage&OtherUsage != 0 {
		add("Usage", "other")
	}
	add("Key", string(c.Key))
	add("Issuer Key", string(c.IssuerKey))
	return text
}

// checksumField is the last field of a simulated PEM block. It makes an edited block invalid, as a signature or the DER encoding would.
const checksumField = "Checksum: "

func encodeBlock(kind string, fields []byte) []byte {
	return slices.Concat([]byte("-----BEGIN "+kind+"-----\n"), fields,
		[]byte(checksumField+strconv.FormatUint(xxhash.Sum64(fields), 16)+"\n-----END "+kind+"-----\n"))
}

// pemBlock is one block of a PEM file.
type pemBlock struct {
	kind, body string
}

// pemBlocks returns the complete blocks of a file.
func pemBlocks(file []byte) (blocks []pemBlock) {
	for text := string(file); ; {
		_, rest, found := strings.Cut(text, "-----BEGIN ")
		if !found {
			return blocks
		}
		kind, rest, _ := strings.Cut(rest, "-----\n")
		if body, _, complete := strings.Cut(rest, "-----END "+kind+"-----"); complete && !strings.Contains(body, "-----BEGIN ") {
			blocks = append(blocks, pemBlock{kind, body})
		}
		text = rest
	}
}

// der returns the DER bytes of a real PEM block, such as one written by openssl, or nil if the block is not valid DER.
func (b pemBlock) der() []byte {
	block, _ := pem.Decode([]byte("-----BEGIN X-----\n" + b.body + "-----END X-----\n"))
	if block == nil {
		return nil
	}
	if rest, err := asn1.Unmarshal(block.Bytes, new(asn1.RawValue)); err != nil || len(rest) > 0 {
		return nil
	}
	return block.Bytes
}

// parse returns the fields of a block, and reports whether it is intact.
func (b pemBlock) parse() (c Certificate, ok bool) {
	fields, sum, found := strings.Cut(b.body, "\n"+checksumField)
	if !found {
		return Certificate{Key: externalKeyID, IssuerKey: externalKeyID}, b.der() != nil
	}
	if strings.TrimSpace(sum) != strconv.FormatUint(xxhash.Sum64String(b.body[:len(fields)+1]), 16) {
		return c, false
	}
	for line := range strings.SplitSeq(fields, "\n") {
		switch name, value, _ := strings.Cut(line, ": "); name {
		case "Serial":
			c.Serial, _ = strconv.ParseUint(value, 10, 64) // cannot fail: the checksum is correct
		case "Issuer":
			c.Issuer = strings.TrimPrefix(value, "CN=")
		case "Not Before":
			c.NotBefore, _ = time.Parse(time.RFC3339, value) // a year after 9999 is treated as no date
		case "Not After":
			c.NotAfter, _ = time.Parse(time.RFC3339, value)
		case "Subject":
			c.Subject = strings.TrimPrefix(value, "CN=")
		case "Alternative Names":
			c.AltNames = strings.Fields(value)
		case "Usage":
			c.addUsage(value)
		case "Key":
			c.Key = KeyID(value)
		case "Issuer Key":
			c.IssuerKey = KeyID(value)
		}
	}
	return c, true
}

func (c *Certificate) addUsage(name string) {
	switch name {
	case "certSign":
		c.IsCA = true
	case "serverAuth":
		c.Usage |= ServerAuth
	case "clientAuth":
		c.Usage |= ClientAuth
	case "other":
		c.Usage |= OtherUsage
	}
}

// Errors for files that lack what they should contain, with the texts of crypto/tls, crypto/x509 and client-go's util/cert,
// util/keyutil and util/certificate/csr (v0.36).
var (
	ErrNoCertificate        = errors.New("tls: failed to find any PEM data in certificate input")
	ErrMalformedCertificate = errors.New("x509: malformed certificate")
	ErrEmptyBundle          = errors.New("data does not contain any valid RSA or ECDSA certificates")
	ErrNoPrivateKey         = errors.New("data does not contain a valid RSA or ECDSA private key")
	ErrNoPublicKeys         = errors.New("data does not contain any valid RSA or ECDSA public keys")
	ErrNoCertificateRequest = errors.New("PEM block type must be CERTIFICATE REQUEST")
)

// Certificates is the contents of a certificate file: a bundle of CAs, or a certificate followed by its intermediate CAs.
type Certificates []Certificate

// PEM encodes the certificates as a PEM file.
func (list Certificates) PEM() (file []byte) {
	for _, c := range list {
		file = append(file, c.PEM()...)
	}
	return file
}

// First returns the first certificate, or the zero Certificate if there is none.
func (list Certificates) First() Certificate {
	if len(list) == 0 {
		return Certificate{}
	}
	return list[0]
}

// ParseCertificates returns the certificates in a file. It fails with ErrEmptyBundle or ErrMalformedCertificate.
func ParseCertificates(file []byte) (list Certificates, err error) {
	for _, block := range pemBlocks(file) {
		if block.kind != certificateBlock {
			continue
		}
		c, ok := block.parse()
		if !ok {
			return nil, ErrMalformedCertificate
		}
		list = append(list, c)
	}
	if len(list) == 0 {
		return nil, ErrEmptyBundle
	}
	return list, nil
}

// ParseCertificate returns the first certificate in a file. It fails with ErrNoCertificate or ErrMalformedCertificate.
func ParseCertificate(file []byte) (Certificate, error) {
	list, err := ParseCertificates(file)
	if errors.Is(err, ErrEmptyBundle) {
		err = ErrNoCertificate
	}
	return list.First(), err
}

// ParsePrivateKey returns the first private key in a file, or ErrNoPrivateKey.
func ParsePrivateKey(file []byte) (KeyID, error) {
	for _, block := range pemBlocks(file) {
		if strings.HasSuffix(block.kind, "PRIVATE KEY") {
			if c, ok := block.parse(); ok {
				return c.Key, nil
			}
		}
	}
	return "", ErrNoPrivateKey
}

// ParsePublicKeys returns the KeyID of each public key, private key and certificate in a file, or ErrNoPublicKeys.
func ParsePublicKeys(file []byte) (keys []KeyID, err error) {
	for _, block := range pemBlocks(file) {
		if c, ok := block.parse(); ok && block.kind != requestBlock {
			keys = append(keys, c.Key)
		}
	}
	if len(keys) == 0 {
		return nil, ErrNoPublicKeys
	}
	return keys, nil
}

// ParseKeyPair returns the certificates in certFile if keyFile has the key of the first one, like tls.X509KeyPair (go1.26).
func ParseKeyPair(certFile, keyFile []byte) (Certificates, error) {
	chain, err := ParseCertificates(certFile)
	if errors.Is(err, ErrEmptyBundle) {
		if len(pemBlocks(certFile)) > 0 {
			return nil, errors.New("tls: failed to find certificate PEM data in certificate input, but did find a private key; " +
				"PEM inputs may have been switched")
		}
		return nil, ErrNoCertificate
	}
	key, keyErr := ParsePrivateKey(keyFile)
	if keyErr != nil {
		switch blocks := pemBlocks(keyFile); {
		case len(blocks) == 0:
			keyErr = errors.New("tls: failed to find any PEM data in key input")
		case blocks[0].kind == certificateBlock:
			keyErr = errors.New("tls: found a certificate rather than a key in the PEM for the private key")
		case blocks[0].kind == publicKeyBlock:
			keyErr = errors.New(`tls: failed to find PEM block with type ending in "PRIVATE KEY" in key input after skipping ` +
				"PEM blocks of the following types: [PUBLIC KEY]")
		default:
			keyErr = errors.New("tls: failed to parse private key")
		}
	}
	if err := cmp.Or(keyErr, err); err != nil {
		return nil, err
	}
	if key != chain[0].Key {
		return nil, errors.New("tls: private key does not match public key")
	}
	return chain, nil
}

// ParseCertificateRequest returns the fields of a request made by RequestPEM, or the subject of one made by the real openssl.
// It returns ErrNoCertificateRequest if the file contains none, or a parse error if the request is malformed.
func ParseCertificateRequest(file []byte) (Certificate, error) {
	if blocks := pemBlocks(file); len(blocks) > 0 && blocks[0].kind == requestBlock {
		if c, ok := blocks[0].parse(); ok && c.Key != externalKeyID {
			return c, nil
		}
	}
	block, _ := pem.Decode(file)
	if block == nil || block.Type != requestBlock {
		return Certificate{}, ErrNoCertificateRequest
	}
	var request struct {
		Info struct {
			Version    int
			Subject    pkix.RDNSequence
			Key        asn1.RawValue
			Attributes asn1.RawValue `asn1:"optional,tag:0"`
		}
		Algorithm asn1.RawValue
		Signature asn1.BitString
	}
	if _, err := asn1.Unmarshal(block.Bytes, &request); err != nil {
		return Certificate{}, err
	}
	var name pkix.Name
	name.FillFromRDNSequence(&request.Info.Subject)
	return Certificate{Subject: CertificateSubject(name.CommonName, name.Organization), Key: externalKeyID}, nil
}

// Expired reports whether the certificate has expired at the given time.
func (c Certificate) Expired(now time.Time) bool {
	return !c.NotAfter.IsZero() && now.After(c.NotAfter)
}

// CheckValidityPeriod returns crypto/x509's error if the certificate is not valid at the given time, and nil otherwise.
func (c Certificate) CheckValidityPeriod(now time.Time) error {
	switch {
	case c.Expired(now):
		return fmt.Errorf("%w: current time %s is after %s", ErrCertificateExpired, now.UTC().Format(time.RFC3339),
			c.NotAfter.UTC().Format(time.RFC3339))
	case now.Before(c.NotBefore):
		return fmt.Errorf("%w: current time %s is before %s", ErrCertificateNotYetValid, now.UTC().Format(time.RFC3339),
			c.NotBefore.UTC().Format(time.RFC3339))
	}
	return nil
}

// CertificateSubject returns the certificate subject for a user name and organizations, which Kubernetes treats as the user's
// groups.
func CertificateSubject(name string, organizations []string) string {
	return strings.Join(append([]string{name}, organizations...), ", O=")
}

// NameAndOrganizations returns the common name and organizations in the certificate's subject.
func (c Certificate) NameAndOrganizations() (name string, organizations []string) {
	parts := strings.Split(c.Subject, ", ")
	for _, part := range parts[1:] {
		if group, is := strings.CutPrefix(part, "O="); is && !slices.Contains(organizations, group) {
			organizations = append(organizations, group)
		}
	}
	return parts[0], organizations
}
