# shellcheck shell=bash
skip_rest 'it needs the packages, with which PackageTests runs samples/PartitionTests'
