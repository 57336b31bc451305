"""The pages that monitoring programs read from a kubelet, over HTTPS and through the apiserver."""
