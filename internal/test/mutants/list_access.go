package mutants

// ofAccess are the defects in who may call the watchers.
var ofAccess = []Mutant{
	{Name: "issuer-makes-operators", Breaks: "A certificate of the issuer never counts as a person's.",
		Edits: []Edit{{"internal/pki/identity.go", " || (issued && IsPerson(c.Role))", ""}},
		Kill:  []string{"./internal/pki", "-run", "^TestTheIssuerMakesMachinesAndNoPeople$"}},
	{Name: "renewal-ends-a-revocation", Breaks: "A renewal does not bring a revoked certificate back.",
		Edits: []Edit{{"internal/pki/renew.go", " Since: old.Since,", ""}},
		Kill:  []string{"./internal/api/server", "-run", "^TestARevocationByNameOutlastsRenewalsAndSparesANewKey$"}},
	{Name: "revoked-stream-stays-open", Breaks: "A revocation ends the requests that are open.",
		Edits: []Edit{{"internal/api/server/revocations.go", "\t\t\t\t\tend(errRevoked)\n", ""}},
		Kill:  []string{"./internal/api/server", "-run", "^TestARevocationEndsWhatIsOpen$"}},
	{Name: "every-route-for-a-bound-certificate", Breaks: "A certificate for some products does nothing that concerns all.",
		Edits: []Edit{{"internal/api/server/scope.go", "!slices.Contains(narrowed, r.Pattern)", `slices.Contains(narrowed, "")`}},
		Kill:  []string{"./internal/api/server", "-run", "^TestEveryRouteForEveryCaller$"}},
	{Name: "a-token-works-twice", Breaks: "A token works for one host.",
		Edits: []Edit{{"internal/journal/tokens.go", " && maps.Equal(h.Keys, other.Keys)", " && (maps.Equal(h.Keys, other.Keys) || true)"}},
		Kill:  []string{"./internal/control", "-run", "^TestARefusedEnrollmentSaysWhyIsRecordedAndChangesNothing$"}},
	{Name: "a-token-for-any-role", Breaks: "A token gives only its own roles.",
		Edits: []Edit{{"internal/control/enroll.go", "case foreignRole >= 0:", "case foreignRole >= 9:"}},
		Kill:  []string{"./internal/control", "-run", "^TestARefusedEnrollmentSaysWhyIsRecordedAndChangesNothing$"}},
	{Name: "every-host-gets-the-signing-keys", Breaks: "A host gets only the secrets of its role.",
		Edits: []Edit{{"internal/control/enroll.go", "\tif watcher {\n\t\tout.SigningKeys", "\tif true {\n\t\tout.SigningKeys"}},
		Kill:  []string{"./internal/control", "-run", "^TestAHostGetsOnlyTheSecretsOfItsRole$"}},
	{Name: "enroll-overwrites-data", Breaks: "An enrollment clones only into an empty server.",
		Edits: []Edit{{"internal/app/enroll/start.go", `case contents == "" && !f.HasReplicas:`, "case !f.HasReplicas:"}},
		Kill:  []string{"./internal/app/enroll", "-run", "^TestNoServerWithDataIsOverwritten$"}},
}
