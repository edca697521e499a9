package main

import (
	"context"
	"encoding/json"
)

const (
	dnsDeploymentPath = "/apis/apps/v1/namespaces/kube-system/deployments/coredns"
	dnsBudgetPath     = "/apis/policy/v1/namespaces/kube-system/poddisruptionbudgets/coredns"
)

// runCoreDNS keeps the Deployment and the budget of CoreDNS while this controller leads
// (pkg/component/controller/coredns.go). They have what decides about scheduling and drains. The
// pods are simulated, and answer no query.
func (c *controller) runCoreDNS(ctx context.Context) {
	applied := 0
	for {
		if leading, _ := c.leader.status(); !leading {
			applied = 0
		} else if replicas, err := dnsReplicas(ctx, c.client); err == nil && replicas != applied {
			if err := applyCoreDNS(ctx, c.client, replicas); err == nil {
				applied = replicas
			} else {
				logError("coredns", "%v", err)
			}
		}
		if !pause(ctx, secondsFromEnvironment("LAB_K0S_RESYNC_SECONDS", 10)) {
			return
		}
	}
}

// dnsReplicas is one up to one node, and one more for each ten nodes or part of ten. All Linux
// nodes count, whatever their state and their taints.
func dnsReplicas(ctx context.Context, client *kubeClient) (int, error) {
	var nodes struct {
		Items []json.RawMessage `json:"items"`
	}
	err := client.get(ctx, nodesPath+"?labelSelector=kubernetes.io%2Fos%3Dlinux", &nodes)
	if len(nodes.Items) <= 1 {
		return 1, err
	}
	return 1 + (len(nodes.Items)+9)/10, err
}

// applyCoreDNS gives a single replica no budget, so that its node can be drained.
func applyCoreDNS(ctx context.Context, client *kubeClient, replicas int) error {
	if err := client.apply(ctx, dnsDeploymentPath, dnsDeployment(replicas)); err != nil {
		return err
	}
	if replicas > 1 {
		return client.apply(ctx, dnsBudgetPath, object{
			"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": dnsMetadata,
			"spec": object{"minAvailable": "50%", "selector": dnsSelector},
		})
	}
	if err := client.delete(ctx, dnsBudgetPath); !isNotFound(err) {
		return err
	}
	return nil
}

var (
	dnsLabels   = object{"k8s-app": "kube-dns"}
	dnsSelector = object{"matchLabels": dnsLabels}
	dnsMetadata = object{"name": "coredns", "namespace": "kube-system", "labels": dnsLabels}
)

func dnsDeployment(replicas int) object {
	var tolerations []object
	for _, role := range []string{"master", "control-plane"} {
		tolerations = append(tolerations, object{
			"key": "node-role.kubernetes.io/" + role, "operator": "Exists", "effect": "NoSchedule",
		})
	}
	pod := object{
		"priorityClassName": "system-cluster-critical",
		"dnsPolicy":         "Default",
		"tolerations":       tolerations,
		"nodeSelector":      object{"kubernetes.io/os": "linux"},
		"topologySpreadConstraints": []object{{
			"topologyKey": "topology.kubernetes.io/zone", "maxSkew": 1,
			"whenUnsatisfiable": "ScheduleAnyway", "labelSelector": dnsSelector,
		}},
		"containers": []object{{
			"name": "coredns", "image": "lab.invalid/coredns:1",
			"resources": object{"requests": object{"cpu": "100m", "memory": "70Mi"}},
		}},
	}
	if replicas > 1 {
		pod["affinity"] = object{"podAntiAffinity": object{
			"requiredDuringSchedulingIgnoredDuringExecution": []object{
				{"topologyKey": "kubernetes.io/hostname", "labelSelector": dnsSelector},
			},
		}}
	}
	strategy := object{"type": "RollingUpdate"}
	if replicas == 2 || replicas == 3 {
		strategy["rollingUpdate"] = object{"maxUnavailable": 1}
	}
	return object{
		"apiVersion": "apps/v1", "kind": "Deployment", "metadata": dnsMetadata,
		"spec": object{
			"replicas": replicas, "strategy": strategy, "selector": dnsSelector,
			"template": object{"metadata": object{"labels": dnsLabels}, "spec": pod},
		},
	}
}
