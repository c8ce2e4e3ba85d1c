package pki

import (
	"crypto/ecdsa"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"software.sslmate.com/src/go-pkcs12"
)

func TestPKCS12FileHasCertificateKeyAndCA(t *testing.T) {
	a := newAuthority(t)
	cert, key := a.issue(t, "ada", Request{Role: RoleOperator, Name: "ada"})
	path := filepath.Join(a.dir, "ada.p12")
	password, err := WritePKCS12(a.cert, cert, key, path)
	require.NoError(t, err)
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	private, own, authorities, err := pkcs12.DecodeChain(data, password)
	require.NoError(t, err)
	assert.Equal(t, "ada", own.Subject.CommonName)
	assert.True(t, own.PublicKey.(*ecdsa.PublicKey).Equal(private.(*ecdsa.PrivateKey).Public()))
	assert.Len(t, authorities, 1)
	info, err := os.Stat(path)
	require.NoError(t, err)
	assert.Equal(t, fs.FileMode(0o600), info.Mode().Perm())
	_, err = WritePKCS12(a.cert, cert, key, path)
	assert.ErrorIs(t, err, fs.ErrExist, "no file is overwritten")
	_, err = WritePKCS12(a.cert, cert, cert, path+"2")
	assert.ErrorContains(t, err, cert)
}
