package main

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
)

// deploy pushes the image and the chart of the working tree to a registry, and installs the operator from there. Compiling takes
// minutes, so it first checks everything that the user may have to correct. Messages name the variables of `make deploy`.
func deploy(root string, arguments []string, out io.Writer) error {
	var (
		flags     = flag.NewFlagSet("release deploy", flag.ContinueOnError)
		address   = flags.String("registry", "", "host and optional path, such as "+exampleRegistry)
		plainHTTP = flags.Bool("plain-http", false, "allow a registry without TLS")
		archs     = flags.String("archs", "amd64,arm64", "CPU architectures of the image")
		pushOnly  = flags.Bool("push-only", false, "do not install the operator")
		operator  = installation{root: root}
	)
	flags.StringVar(&operator.context, "context", "", "kubeconfig context (default: the current one)")
	flags.StringVar(&operator.pullSecret, "pull-secret", "", "Secret in "+namespace+" for pulling the image")
	flags.StringVar(&operator.values, "values", "", "file with chart values")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	platforms, err := parseArchs(*archs)
	if err != nil {
		return err
	}
	to, err := parseDestination(*address, *plainHTTP)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "Checking the registry", to.host)
	if err := to.connect(); err != nil {
		return err
	}
	if !*pushOnly {
		if err := operator.connect(to.host, out); err != nil {
			return err
		}
	}
	helm, err := findHelm(root, out)
	if err != nil {
		return err
	}
	if err := helm.checkValues(operator.values); err != nil {
		return err
	}

	b, err := compile(root, platforms, out)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "Pushing the image and the chart")
	tag, err := to.pushImage(b)
	if err != nil {
		return fmt.Errorf("push the image: %w", err)
	}
	version, err := to.pushChart(helm, b, tag)
	if err != nil {
		return fmt.Errorf("push the chart: %w", err)
	}
	fmt.Fprintf(out, "  image: %s:%s\n  chart: oci://%s --version %s\n", to.image, tag, to.chart, version)
	if *pushOnly {
		return nil
	}
	if operator.pullSecret == "" && to.isPrivate(tag) {
		fmt.Fprintln(out, "The image is private. Unless the Kubernetes cluster already has credentials for it, set PULL_SECRET.")
	}
	return operator.install(helm, to, version, out)
}

// parseArchs returns the Linux platforms for a list of architectures, which commas or spaces separate.
func parseArchs(list string) ([]platform, error) {
	archs := strings.Fields(strings.ReplaceAll(list, ",", " "))
	if len(archs) == 0 || slices.ContainsFunc(archs, func(arch string) bool { return arch != "amd64" && arch != "arm64" }) {
		return nil, fmt.Errorf("ARCHS=%s: specify amd64, arm64 or both", list)
	}
	slices.Sort(archs)
	var platforms []platform
	for _, arch := range slices.Compact(archs) {
		platforms = append(platforms, platform{"linux", arch})
	}
	return platforms, nil
}
