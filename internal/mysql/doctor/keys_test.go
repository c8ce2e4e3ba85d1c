package doctor

import (
	"crypto/x509"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestDoctorReportsTLSAndRSAKeysThatBreakLoginsAfterPromotion(t *testing.T) {
	now := time.Now()
	signedBy := func(ca string) []*x509.Certificate {
		return []*x509.Certificate{{NotAfter: now.AddDate(1, 0, 0)}, {RawSubjectPublicKeyInfo: []byte(ca)}}
	}
	master := serverKeys{certificates: signedBy("one"), rsaKey: "key"}
	assert.Empty(t, master.differences(master))
	for want, keys := range map[string]serverKeys{
		"no TLS":                   {rsaKey: "key"},
		"another CA":               {certificates: signedBy("two"), rsaKey: "key"},
		"another RSA key":          {certificates: signedBy("one")},
		"require_secure_transport": {certificates: signedBy("one"), rsaKey: "key", requiresTLS: true},
	} {
		if found := keys.differences(master); assert.Len(t, found, 1, want) {
			assert.Contains(t, found[0], want)
		}
	}
	assert.Equal(t, OK, master.checkCertificate(serverContext{}, now).Level)
	assert.Equal(t, Warn, master.checkCertificate(serverContext{}, now.AddDate(1, 0, -7)).Level)
	assert.Equal(t, Warn, serverKeys{}.checkCertificate(serverContext{}, now).Level)
}
