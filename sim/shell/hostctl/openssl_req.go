package hostctl

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models openssl genrsa, genpkey, req and x509 -req (OpenSSL 3.0): the steps by which a user obtains a certificate or makes
// a CA, with the subject, alternative names and usage from options or a configuration file. Leaves out: interactive
// prompts, passphrases, and other extensions.

func (c *opensslCall) genrsa() int {
	c.Printf("%s", hardware.PrivateKeyPEM(c.Env.Machine.NewKey()))
	return 0
}

func (c *opensslCall) req() int {
	if c.has("-new") || c.has("-newkey") || c.has("-x509") {
		return c.finish(c.writeCSROrSelfSignedCert())
	}
	request, err := c.readRequest()
	if err != nil {
		return c.finish(err)
	}
	c.printFieldsAndEncoding(request, request.RequestPEM())
	return 0
}

func (c *opensslCall) readRequest() (hardware.Certificate, error) {
	text, err := c.read(c.optionValues["-in"], "certificate request")
	if err != nil {
		return hardware.Certificate{}, err
	}
	request, err := hardware.ParseCertificateRequest(text)
	if err != nil {
		return request, errors.New("Unable to load X509 request")
	}
	return request, nil
}

// writeCSROrSelfSignedCert writes a signing request, or with -x509 a self-signed certificate.
func (c *opensslCall) writeCSROrSelfSignedCert() error {
	config, err := c.readConfig(c.optionValues["-config"])
	if err != nil {
		return err
	}
	var cert hardware.Certificate
	if cert.Subject, err = c.subject(config); err != nil {
		return err
	}
	section := config.value("req", "req_extensions")
	if c.has("-x509") {
		section = config.value("req", "x509_extensions")
		cert.IsCA = !c.has("-config") // without -config, openssl applies its default v3_ca section, which makes the certificate a CA
	}
	added := parseOpenSSLConfig(strings.Join(c.addext, "\n"))[""]
	if err := config.addExtensions(&cert, slices.Concat(config[cmp.Or(c.optionValues["-extensions"], section)], added)); err != nil {
		return err
	}
	if c.has("-key") {
		cert.Key, err = c.readPrivateKey(c.optionValues["-key"], "private key")
	} else {
		cert.Key = c.Env.Machine.NewKey()
		if file := cmp.Or(c.optionValues["-keyout"], "privkey.pem"); file == c.optionValues["-out"] {
			c.Printf("%s", hardware.PrivateKeyPEM(cert.Key))
		} else {
			err = c.write(file, hardware.PrivateKeyPEM(cert.Key))
		}
	}
	switch {
	case err != nil:
		return err
	case c.has("-x509"):
		return c.writeSigned(cert, cert)
	}
	c.printFieldsAndEncoding(cert, cert.RequestPEM())
	return nil
}

// subject returns the subject in -subj, such as /CN=alice/O=dev, or else the one in the configuration.
func (c *opensslCall) subject(config opensslConfig) (string, error) {
	fields := config[config.value("req", "distinguished_name")]
	if text := c.optionValues["-subj"]; text != "" {
		if text[0] != '/' {
			return "", errors.New("req: subject name is expected to be in the format /type0=value0/type1=value1/type2=... where " +
				"characters may be escaped by \\. This name is not in that format: '" + text + "'")
		}
		fields = parseOpenSSLConfig(strings.ReplaceAll(text, "/", "\n"))[""]
	}
	if len(fields) == 0 {
		return "", sim.Refusalf("openssl req: ksim asks no questions; name the subject with -subj, as in -subj \"/CN=alice/O=dev\"")
	}
	name := ""
	var groups []string
	for _, field := range fields {
		switch field.name {
		case "CN", "commonName":
			name = field.value
		case "O", "organizationName":
			groups = append(groups, field.value)
		}
	}
	return hardware.CertificateSubject(name, groups), nil
}

// signRequest implements openssl x509 -req.
func (c *opensslCall) signRequest() error {
	request, err := c.readRequest()
	if err != nil {
		return err
	}
	c.Failf(0, "Certificate request self-signature ok\nsubject=%s", distinguishedName(request.Subject))
	if !strings.HasPrefix(c.optionValues["-copy_extensions"], "copy") {
		request.AltNames = nil
	}
	return c.signAndWrite(request)
}

// signAndWrite adds the extensions in -extfile to a certificate, and signs it with -CA or with its own key.
func (c *opensslCall) signAndWrite(cert hardware.Certificate) error {
	config, err := c.readConfig(c.optionValues["-extfile"])
	if err != nil {
		return err
	}
	section := cmp.Or(c.optionValues["-extensions"], config.value("", "extensions"))
	if section == "default" {
		section = ""
	}
	if c.has("-extfile") && section != "" && config[section] == nil {
		return fmt.Errorf("Error checking extension section %s", section)
	}
	if err := config.addExtensions(&cert, config[section]); err != nil {
		return err
	}
	if file := cmp.Or(c.optionValues["-signkey"], c.optionValues["-key"]); file != "" {
		if cert.Key, err = c.readPrivateKey(file, "private key"); err != nil {
			return err
		}
		return c.writeSigned(cert, cert)
	}
	if !c.has("-CA") {
		return errors.New("We need a private key to sign with, use -key or -CAkey or -CA with private key")
	}
	cas, err := c.readCertificates(c.optionValues["-CA"], "CA certificate")
	if err != nil {
		return err
	}
	key, err := c.readPrivateKey(cmp.Or(c.optionValues["-CAkey"], c.optionValues["-CA"]), "CA private key")
	if err != nil {
		return err
	}
	if key != cas[0].Key {
		return errors.New("CA certificate and CA private key do not match")
	}
	return c.writeSigned(cas[0], cert)
}

func (c *opensslCall) writeSigned(ca, cert hardware.Certificate) error {
	days, err := strconv.Atoi(cmp.Or(c.optionValues["-days"], "30"))
	if err != nil {
		return fmt.Errorf("%s: Can't parse \"%s\" as a number", c.Args[1], c.optionValues["-days"])
	}
	cert.NotBefore = c.Env.Machine.Clock().Now()
	cert.NotAfter = cert.NotBefore.AddDate(0, 0, days).Truncate(time.Second)
	cert = ca.Sign(cert)
	if text := c.optionValues["-set_serial"]; text != "" {
		digits, base := text, 10
		if hex, isHex := strings.CutPrefix(strings.ToLower(text), "0x"); isHex {
			digits, base = hex, 16
		}
		cert.Serial, err = strconv.ParseUint(digits, base, 64)
		if errors.Is(err, strconv.ErrSyntax) {
			return sim.Refusalf("openssl x509: the serial number %s is invalid or not modelled by ksim", text)
		}
		if err != nil || cert.Serial == 0 {
			cert.Serial = 0
			c.Env.Machine.ReportUnmodeled("openssl -set_serial has no effect with 0 or more than 64 bits", "the real one uses the number")
		}
	}
	c.printFieldsAndEncoding(cert, cert.PEM())
	return nil
}

// opensslConfig holds the settings of a configuration file by section. Those before the first section are under "".
type opensslConfig map[string][]opensslSetting

type opensslSetting struct{ name, value string }

// readConfig reads a configuration file. If file is "", the configuration is empty.
func (c *opensslCall) readConfig(file string) (opensslConfig, error) {
	if file == "" {
		return nil, nil
	}
	if file == "/dev/stdin" {
		return parseOpenSSLConfig(c.Stdin.ReadAll(c.Proc)), nil
	}
	text, err := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine(file))
	if err != nil && isOpenSSLSystemFile(file) {
		return nil, notModeled("the file " + file)
	}
	if err != nil {
		return nil, fmt.Errorf("Can't open \"%s\" for reading, No such file or directory", file)
	}
	return parseOpenSSLConfig(string(text)), nil
}

// configVariable matches a reference to an earlier setting, such as $name or ${name}.
var configVariable = regexp.MustCompile(`\$(\w+|\{\w+\})`)

func parseOpenSSLConfig(text string) opensslConfig {
	config, section := opensslConfig{}, ""
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "[") {
			section = strings.Trim(line, "[] \t")
			if section == "default" {
				section = ""
			}
			config[section] = append([]opensslSetting{}, config[section]...) // create the section even if it has no settings
		} else if name, value, found := strings.Cut(line, "="); found {
			value = configVariable.ReplaceAllStringFunc(strings.TrimSpace(value), func(reference string) string {
				variable := strings.Trim(reference, "${}")
				return cmp.Or(config.value(section, variable), config.value("", variable), reference)
			})
			config[section] = append(config[section], opensslSetting{strings.TrimSpace(name), value})
		}
	}
	return config
}

func (config opensslConfig) value(section, name string) string {
	for _, setting := range config[section] {
		if setting.name == name {
			return setting.value
		}
	}
	return ""
}

// knownExtensions are the X.509 extensions that ksim applies, or that Go's TLS does not check (x509v3_config(5)).
var knownExtensions = strings.Fields(`subjectAltName basicConstraints extendedKeyUsage keyUsage subjectKeyIdentifier authorityKeyIdentifier
	issuerAltName authorityInfoAccess crlDistributionPoints certificatePolicies nsCertType nsComment`)

// otherKeyUsages are the extended key usages that hardware.OtherUsage stands for.
var otherKeyUsages = []string{"codeSigning", "emailProtection", "timeStamping", "OCSPSigning"}

// addExtensions applies the extensions among the settings to a certificate.
func (config opensslConfig) addExtensions(cert *hardware.Certificate, settings []opensslSetting) error {
	for _, setting := range settings {
		if !slices.Contains(knownExtensions, setting.name) {
			return sim.Refusalf("openssl: the extension %s is unknown or not modelled by ksim", setting.name)
		}
		for item := range strings.SplitSeq(strings.Trim(setting.value, `"`), ",") {
			item = strings.TrimSpace(item)
			kind, value, _ := strings.Cut(item, ":")
			switch isNames := setting.name == "subjectAltName"; {
			case isNames && strings.Contains(item, "$"):
				return sim.Refusalf("openssl: the variable in %s is undefined or not modelled by ksim", item)
			case isNames && strings.HasPrefix(item, "@"):
				for _, name := range config[item[1:]] {
					if err := addAltName(cert, name.name, name.value); err != nil {
						return err
					}
				}
			case isNames && strings.Contains(item, ":"):
				if err := addAltName(cert, kind, strings.TrimSpace(value)); err != nil {
					return err
				}
			case isNames && item != "critical":
				return fmt.Errorf("Error adding extensions: missing value: name=subjectAltName, value=%s", setting.value)
			case setting.name == "basicConstraints" && kind == "CA":
				cert.IsCA = strings.EqualFold(value, "true")
			case setting.name == "extendedKeyUsage" && item == "serverAuth":
				cert.Usage |= hardware.ServerAuth
			case setting.name == "extendedKeyUsage" && item == "clientAuth":
				cert.Usage |= hardware.ClientAuth
			case setting.name == "extendedKeyUsage" && slices.Contains(otherKeyUsages, item):
				cert.Usage |= hardware.OtherUsage
			case setting.name == "extendedKeyUsage" && item != "critical":
				return sim.Refusalf("openssl: the extended key usage %s is invalid or not modelled by ksim", item)
			}
		}
	}
	return nil
}

// addAltName adds a subject alternative name of a kind such as DNS or IP.1. Other kinds, such as email, are left out.
func addAltName(cert *hardware.Certificate, kind, value string) error {
	switch kind, _, _ = strings.Cut(kind, "."); kind {
	case "DNS":
		cert.AltNames = append(cert.AltNames, asDNSName(value))
	case "IP":
		if _, err := netip.ParseAddr(value); err != nil {
			return fmt.Errorf("Error adding extensions: bad ip address: value=%s", value)
		}
		cert.AltNames = append(cert.AltNames, value)
	}
	return nil
}

// asDNSName encodes a DNS name for Certificate.AltNames, adding a prefix if the name looks like an IP address.
func asDNSName(name string) string {
	if _, err := netip.ParseAddr(name); err == nil {
		return hardware.DNSNamePrefix + name
	}
	return name
}
