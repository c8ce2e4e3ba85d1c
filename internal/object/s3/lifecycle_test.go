package s3_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/object/s3"
)

// withoutParts spares a test the upload in parts.
var withoutParts = refusing(http.StatusForbidden, "AccessDenied", func(r *http.Request) bool { return r.URL.Query().Has("uploads") })

func TestOnlyRulesThatDeleteOrArchiveCurrentBackupsAreHarmful(t *testing.T) {
	const expire, on = "<Expiration><Days>7</Days></Expiration>", "<Status>Enabled</Status>"
	below := func(prefix string) string { return on + "<Filter><Prefix>" + prefix + "</Prefix></Filter>" }
	move := func(class string) string {
		return "<Transition><Days>0</Days><StorageClass>" + class + "</StorageClass></Transition>"
	}
	for rule, harm := range map[string]string{
		below("") + expire:                                                                "deletes backups",
		below("pro") + expire:                                                             "deletes backups",
		below("prod/copies/shop/") + expire:                                               "deletes backups",
		on + "<Prefix>prod/</Prefix>" + expire:                                            "deletes backups",
		below("") + move("DEEP_ARCHIVE"):                                                  "to DEEP_ARCHIVE",
		below("") + move("GLACIER_IR") + move("GLACIER"):                                  "to GLACIER,",
		below("") + "<Expiration><Date>2040-01-01T00:00:00Z</Date></Expiration>":          "deletes backups",
		on + "<Filter><ObjectSizeGreaterThan>9</ObjectSizeGreaterThan></Filter>" + expire: "deletes backups",

		below("prod2/") + expire:                                                 "",
		below("prod/history/") + expire:                                          "",
		below("logs/") + move("GLACIER"):                                         "",
		below("") + move("STANDARD_IA") + move("GLACIER_IR"):                     "",
		"<Status>Disabled</Status>" + expire + move("GLACIER"):                   "",
		on + "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>" + expire: "",
		below("") + "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>":                 "",
		below("") + "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>": "",
	} {
		e, _ := examine(t, saying("lifecycle", 200, "<LifecycleConfiguration><Rule><ID>r</ID>"+rule+"</Rule></LifecycleConfiguration>",
			withoutParts))
		if harm == "" {
			assert.Empty(t, e.Harm, rule)
			assert.Empty(t, missing(t, e)["restore"], rule)
			assert.NotEqual(t, s3.Unknown, e.Lifecycle.Answer, rule)
			continue
		}
		assert.Contains(t, e.Harm, harm, rule)
		assert.Contains(t, missing(t, e)["dump"], "a bucket whose lifecycle rules leave the backups alone", rule)
	}
}

func TestLifecycleIsUnknownWhereRulesCannotBeReadOrJudged(t *testing.T) {
	for body, status := range map[string]int{
		"<Error><Code>AccessDenied</Code></Error>":   403,
		"<Error><Code>NotImplemented</Code></Error>": 501,
		"<LifecycleConfiguration><Rule><Status>Enabled</Status><Transition><Days>1</Days><StorageClass>TAPE</StorageClass></Transition>" +
			"</Rule></LifecycleConfiguration>": 200,
	} {
		e, _ := examine(t, saying("lifecycle", status, body, withoutParts))
		assert.Equal(t, s3.No, e.Versions.Answer)
		assert.Equal(t, s3.Unknown, e.Lifecycle.Answer, body)
		assert.Empty(t, e.Harm)
	}
}

func TestRulesThatTakeTheConfigOrSavedTransactionsAreNamed(t *testing.T) {
	const expire = "<Expiration><Days>7</Days></Expiration>"
	for _, c := range []struct{ below, does, says string }{
		{"prod/config.json", expire, `"r" deletes config.json`},
		{"prod/products/", expire, `"r" deletes products/`},
		{"prod/err", expire, `"r" deletes errant/`},
		{"prod/errant/shop/", "<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition>", `"r" may archive errant/`},
		{"prod/errant/", "<Transition><Days>30</Days><StorageClass>STANDARD_IA</StorageClass></Transition>", "none is needed"},
		{"prod/config.json.old", expire, "none is needed"},
		{"errant/", expire, "none is needed"},
	} {
		e, _ := examine(t, saying("lifecycle", 200, "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Prefix>"+c.below+
			"</Prefix>"+c.does+"</Rule></LifecycleConfiguration>", withoutParts))
		assert.Contains(t, e.Lifecycle.Why, c.says, c.below)
		assert.Empty(t, e.Harm, "the backups are safe")
	}
}
