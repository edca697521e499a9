package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"time"
)

// In place of Cilium's operator: it registers the kinds of pools and policies, and gives each
// Service of the type LoadBalancer an address of a pool. In place of the agents, it also keeps the
// lease of each Service on a Ready node that a policy selects. Nothing answers at the addresses.
// It knows only blocks with `start` and `stop`, and selectors with `DoesNotExist`.

const (
	ciliumCommand = "lab-cilium"
	ipPoolsPath   = "/apis/cilium.io/v2/ciliumloadbalancerippools"
	policiesPath  = "/apis/cilium.io/v2alpha1/ciliuml2announcementpolicies"
	l2LeasesPath  = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
	ciliumConfig  = "/api/v1/namespaces/kube-system/configmaps/cilium-config"
)

// ciliumObject has the fields of Services, pools, policies, nodes and leases.
type ciliumObject struct {
	Metadata struct {
		Name        string            `json:"name"`
		Namespace   string            `json:"namespace"`
		Labels      map[string]string `json:"labels"`
		Annotations map[string]string `json:"annotations"`
	} `json:"metadata"`
	Spec struct {
		Blocks []struct {
			Start netip.Addr `json:"start"`
			Stop  netip.Addr `json:"stop"`
		} `json:"blocks"`
		LoadBalancerIPs bool `json:"loadBalancerIPs"`
		NodeSelector    struct {
			MatchExpressions []struct{ Key, Operator string } `json:"matchExpressions"`
		} `json:"nodeSelector"`
		HolderIdentity string `json:"holderIdentity"`
	} `json:"spec"`
	Status struct {
		LoadBalancer struct {
			Ingress []struct{ IP string } `json:"ingress"`
		} `json:"loadBalancer"`
		Conditions []struct{ Type, Status, Reason string } `json:"conditions"`
	} `json:"status"`
}

func runCilium(ctx context.Context, _ []string) error {
	client, err := podClient()
	if err != nil {
		return err
	}
	for !registerCiliumKinds(ctx, client) {
		if !pause(ctx, 5*time.Second) {
			return nil
		}
	}
	const services = "/api/v1/services"
	isBalanced := map[string][]string{"fieldSelector": {"spec.type=LoadBalancer"}}
	for pause(ctx, time.Second) {
		// Most clusters of the lab have no such Service, and cost only this watch.
		if client.watch(ctx, services, isBalanced, func(json.RawMessage) bool { return true }) != nil {
			continue
		}
		if err := balance(ctx, client); err != nil {
			logError("cilium", "%v", err)
		}
	}
	return nil
}

func registerCiliumKinds(ctx context.Context, client *kubeClient) bool {
	kinds := []struct{ kind, plural, version string }{
		{"CiliumLoadBalancerIPPool", "ciliumloadbalancerippools", "v2"},
		{"CiliumL2AnnouncementPolicy", "ciliuml2announcementpolicies", "v2alpha1"},
	}
	for _, one := range kinds {
		schema := object{"type": "object", "x-kubernetes-preserve-unknown-fields": true}
		err := client.create(ctx, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", object{
			"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
			"metadata": object{"name": one.plural + ".cilium.io"},
			"spec": object{
				"group": "cilium.io", "scope": "Cluster",
				"names": object{"kind": one.kind, "plural": one.plural},
				"versions": []object{{"name": one.version, "served": true, "storage": true,
					"schema": object{"openAPIV3Schema": schema}}},
			},
		}, nil)
		if err != nil && !isStatus(err, http.StatusConflict) {
			logError("cilium", "%v", err)
			return false
		}
	}
	return true
}

func balance(ctx context.Context, client *kubeClient) error {
	var failure error
	list := func(path string) []ciliumObject {
		var found struct{ Items []ciliumObject }
		failure = errors.Join(failure, client.get(ctx, path, &found))
		return found.Items
	}
	services := list("/api/v1/services?fieldSelector=spec.type%3DLoadBalancer")
	addresses := addressesOf(list(ipPoolsPath))
	announcers := announcersOf(list("/api/v1/nodes"), list(policiesPath))
	leases := list(l2LeasesPath)
	var config struct{ Data map[string]string }
	if err := errors.Join(failure, client.get(ctx, ciliumConfig, &config)); err != nil {
		return err
	}
	if config.Data["enable-l2-announcements"] != "true" {
		announcers = nil
	}
	taken := []string{}
	for _, service := range services {
		taken = append(taken, service.address())
	}
	for _, service := range services {
		address, reason := addressFor(&service, addresses, taken)
		taken = append(taken, address)
		nodes := announcers
		if address == "" {
			nodes = nil
		}
		failure = errors.Join(failure, assign(ctx, client, &service, address, reason),
			announce(ctx, client, &service, leases, nodes))
	}
	return failure
}

func (o *ciliumObject) address() string {
	for _, ingress := range o.Status.LoadBalancer.Ingress {
		return ingress.IP
	}
	return ""
}

// addressesOf has the order in which Cilium gives them.
func addressesOf(pools []ciliumObject) []string {
	var all []string
	for _, pool := range pools {
		for _, block := range pool.Spec.Blocks {
			for at := block.Start; at.IsValid() && at.Compare(block.Stop) <= 0; at = at.Next() {
				all = append(all, at.String())
			}
		}
	}
	return all
}

func announcersOf(nodes, policies []ciliumObject) []string {
	var names []string
	for _, node := range nodes {
		isReady := false
		for _, condition := range node.Status.Conditions {
			isReady = isReady || condition.Type == "Ready" && condition.Status == "True"
		}
		if isReady && slices.ContainsFunc(policies, node.isSelectedBy) {
			names = append(names, node.Metadata.Name)
		}
	}
	return names
}

func (o *ciliumObject) isSelectedBy(policy ciliumObject) bool {
	for _, rule := range policy.Spec.NodeSelector.MatchExpressions {
		if _, has := o.Metadata.Labels[rule.Key]; has && rule.Operator == "DoesNotExist" {
			return false
		}
	}
	return policy.Spec.LoadBalancerIPs
}

// addressFor returns the address, which is empty for a pending Service, and Cilium's reason.
func addressFor(service *ciliumObject, addresses, taken []string) (string, string) {
	candidates, whenTaken := addresses, "out_of_ips"
	if asked := service.Metadata.Annotations["lbipam.cilium.io/ips"]; asked != "" {
		candidates, whenTaken = nil, "already_allocated"
		if slices.Contains(addresses, asked) {
			candidates = []string{asked}
		}
	}
	if slices.Contains(candidates, service.address()) {
		return service.address(), "satisfied"
	}
	for _, address := range candidates {
		if !slices.Contains(taken, address) {
			return address, "satisfied"
		}
	}
	if len(candidates) == 0 {
		return "", "no_pool"
	}
	return "", whenTaken
}

func assign(
	ctx context.Context, client *kubeClient, service *ciliumObject, address, reason string,
) error {
	conditions := service.Status.Conditions
	if address == service.address() && len(conditions) > 0 && conditions[0].Reason == reason {
		return nil
	}
	ingress, status := []object{}, "False"
	if address != "" {
		ingress, status = []object{{"ip": address}}, "True"
	}
	meta := service.Metadata
	path := "/api/v1/namespaces/" + meta.Namespace + "/services/" + meta.Name + "/status"
	return client.patch(ctx, path, mergePatch, object{"status": object{
		"loadBalancer": object{"ingress": ingress},
		"conditions": []object{{"type": "cilium.io/IPAMRequestSatisfied", "status": status,
			"reason": reason, "message": "",
			"lastTransitionTime": time.Now().UTC().Format(time.RFC3339)}},
	}}, nil)
}

// announce leaves the lease with its holder while that is one of the nodes.
func announce(
	ctx context.Context, client *kubeClient, service *ciliumObject, leases []ciliumObject,
	nodes []string,
) error {
	meta := service.Metadata
	name := "cilium-l2announce-" + meta.Namespace + "." + meta.Name
	holder := ""
	for _, lease := range leases {
		if lease.Metadata.Name == name {
			holder = lease.Spec.HolderIdentity
		}
	}
	if slices.Contains(nodes, holder) || holder == "" && len(nodes) == 0 {
		return nil
	}
	if len(nodes) == 0 {
		return client.delete(ctx, l2LeasesPath+"/"+name)
	}
	return client.apply(ctx, l2LeasesPath+"/"+name, object{
		"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
		"metadata": object{"name": name}, "spec": object{"holderIdentity": nodes[0]},
	})
}
