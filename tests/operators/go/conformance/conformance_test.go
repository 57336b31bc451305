// The conformance suite of the Gateway API, with the images of the lab instead of those of a registry.
package conformance

import (
	"io/fs"
	"regexp"
	"testing"
	"testing/fstest"
	"time"

	"sigs.k8s.io/gateway-api/conformance"
)

var image = regexp.MustCompile(`image: \S+`)

// The lab's image has no CoreDNS, which only the tests of UDP routes call, and its arguments do not matter to echo-basic.
func localManifests() (fs.FS, error) {
	local := fstest.MapFS{}
	return local, fs.WalkDir(conformance.Manifests, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := conformance.Manifests.ReadFile(path)
		local[path] = &fstest.MapFile{Data: image.ReplaceAll(text, []byte("image: steersman.local/echo-basic:1"))}
		return err
	})
}

func TestConformance(t *testing.T) {
	manifests, err := localManifests()
	if err != nil {
		t.Fatal(err)
	}
	options := conformance.DefaultOptions(t)
	options.ManifestFS = []fs.FS{manifests}
	options.TimeoutConfig.MaxTimeToConsistency = 15 * time.Second
	conformance.RunConformanceWithOptions(t, options)
}
