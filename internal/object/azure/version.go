package azure

import (
	"net/http"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
)

// apiVersion is the version of the Blob service that every request names. The SDK's own is newer than some accounts accept
// (azure-sdk-for-go, issue 27543). Microsoft lists this one as deployed in all regions since March 2026 ("Versioning for Azure Storage"),
// and its SDKs got the listing's startFrom with it. Raise it only for a feature that needs that.
const apiVersion = "2026-02-06"

// WithAPIVersion sets that version before a request is signed. azblob refuses the option ClientOptions.APIVersion.
type WithAPIVersion struct{}

// Do implements policy.Policy.
func (WithAPIVersion) Do(r *policy.Request) (*http.Response, error) {
	const name = "x-ms-version" // the SDK stores it in lower case, where Header.Set would add a second one
	r.Raw().Header[name] = []string{apiVersion}
	return r.Next()
}
