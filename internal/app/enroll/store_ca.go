package enroll

import (
	"github.com/failoverd/failoverd/internal/object/s3"
)

// storeCAFile is where each host has the private CA of the watchers' store. The services cannot read all that root can, such as /root.
const storeCAFile = etcDir + "/store-ca.crt"

// adoptStoreCA returns the URL under which this host reaches the watchers' store, whose private CA is the PEM text ca, if it has one.
func (h *host) adoptStoreCA(url, ca string) string {
	if h.storeCA = ca; ca == "" {
		return url
	}
	return s3.WithCA(url, storeCAFile)
}

// storeCAFiles returns the file with the private CA of the watchers' store, if it has one.
func (h *host) storeCAFiles() []file {
	if h.storeCA == "" {
		return nil
	}
	return []file{{storeCAFile, h.storeCA, public}}
}

// plannedCA returns the content of the CA file that url names, if this run writes that file: stores are read before anything is written.
func (b backupStore) plannedCA() []byte {
	if b.store != s3.WithCA(b.store, storeCAFile) {
		return nil
	}
	return []byte(b.ca)
}
