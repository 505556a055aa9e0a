package addons

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coredns/corefile-migration/migration"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models how kubeadm installs and upgrades CoreDNS, including its configuration (cmd/kubeadm/app/phases/addons/dns,
// phases/upgrade/preflight.go, v1.11 to v1.37; the migration uses the real library). Leaves out: the different order of
// steps in releases v1.16 to v1.20.

// dnsReplicas is the default number of CoreDNS replicas.
const dnsReplicas = 2

// DeployedDNSDeployment returns the cluster's DNS Deployment, or nil if there is none.
func (i *Installer) DeployedDNSDeployment() (*appsv1.Deployment, error) {
	list, _, err := api.ListObjects[*appsv1.Deployment](i.Proc, i.Client, metav1.NamespaceSystem,
		api.ListOptions{LabelSelector: labels.SelectorFromSet(labels.Set{"k8s-app": dnsLabel})})
	switch {
	case err != nil:
		return nil, fmt.Errorf("couldn't retrieve DNS addon deployments: %w", err)
	case len(list) == 0:
		return nil, nil
	case len(list) > 1:
		return nil, fmt.Errorf("multiple DNS addon deployments found: %s, %s", list[0].Name, list[1].Name)
	}
	return list[0], nil
}

// DeployedDNSVersion returns the image tag of the DNS Deployment, or "" if there is none.
func (i *Installer) DeployedDNSVersion() (tag string, err error) {
	d, err := i.DeployedDNSDeployment()
	if d == nil {
		return "", err
	}
	image := d.Spec.Template.Spec.Containers[0].Image
	return image[strings.LastIndex(image, ":")+1:], nil
}

// coreDNSInfo returns the installed Corefile and CoreDNS version, each "" if absent (GetCoreDNSInfo).
func (i *Installer) coreDNSInfo() (config, version string, err error) {
	cm, err := api.GetObject[*corev1.ConfigMap](i.Proc, i.Client, metav1.NamespaceSystem, coreDNS)
	switch {
	case api.IsNotFound(err):
		return "", "", nil
	case err != nil:
		return "", "", err
	case cm.Data[corefileConfigMapKey] == "":
		return "", "", errors.New("unable to find the CoreDNS Corefile data")
	}
	version, err = i.DeployedDNSVersion()
	return cm.Data[corefileConfigMapKey], strings.TrimLeft(version, "v"), err
}

func (i *Installer) targetDNSVersion() string { return strings.TrimLeft(i.KubeadmRelease.CoreDNS, "v") }

// CheckCorefileMigration runs the upgrade preflight checks CoreDNSUnsupportedPlugins and CoreDNSMigration on the installed
// Corefile and returns their errors.
func (i *Installer) CheckCorefileMigration() (unsupported, migrate error) {
	if !i.KubeadmRelease.Addons.MigratesCorefile {
		return nil, nil
	}
	config, version, err := i.coreDNSInfo()
	if err != nil || config == "" {
		return err, err
	}
	plugins, unsupported := migration.Unsupported(version, i.targetDNSVersion(), config)
	if len(plugins) > 0 {
		var names []string
		for _, p := range plugins {
			names = append(names, p.ToString())
		}
		i.Printf("[preflight] The corefile contains plugins that kubeadm/CoreDNS does not know how to migrate. Each plugin " +
			"listed should be manually verified for compatibility with the newer version of CoreDNS. Once ready, the upgrade " +
			"can be initiated by skipping the preflight check. During the upgrade, kubeadm will migrate the configuration " +
			"while leaving the listed plugin configs untouched, but cannot guarantee that they will work with the newer " +
			"version of CoreDNS.\n")
		unsupported = fmt.Errorf("CoreDNS cannot migrate the following plugins:\n%s", names)
	}
	if _, err := migration.Migrate(version, i.targetDNSVersion(), config, false); err != nil {
		migrate = fmt.Errorf("CoreDNS will not be upgraded: %w", err)
	}
	return unsupported, migrate
}

// EnsureDNS installs CoreDNS or upgrades it to the version of this kubeadm release (EnsureDNSAddon).
func (i *Installer) EnsureDNS() error {
	address, err := i.DNSAddress()
	if err != nil {
		return err
	}
	replicas := ptr.To[int32](dnsReplicas)
	now, err := i.DeployedDNSDeployment()
	if err != nil {
		return err
	}
	if now != nil && i.KubeadmRelease.Addons.KeepsDNSReplicas {
		replicas = now.Spec.Replicas
	}
	keep, err := i.ensureCorefile()
	if err != nil {
		return err
	}
	for _, step := range []func() error{
		func() error { return createOrUpdate(i, dnsRole(i.KubeadmRelease)) },
		func() error {
			return createOrUpdate(i, newClusterRoleBinding("system:coredns", "system:coredns", coreDNS))
		},
		func() error { return createOrUpdate(i, &corev1.ServiceAccount{ObjectMeta: systemObjectMeta(coreDNS)}) },
		func() error {
			if keep && now != nil {
				return nil
			}
			return createOrUpdate(i, i.dnsDeployment(replicas))
		},
		func() error { return i.ensureDNSService(address) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	i.Printf("[addons] Applied essential addon: CoreDNS\n")
	return nil
}

// ensureCorefile writes the default Corefile, or migrates one that the user has modified. keep is true if the migration
// failed, in which case CoreDNS must stay at its current version.
func (i *Installer) ensureCorefile() (keep bool, err error) {
	config, version, err := i.coreDNSInfo()
	if err != nil {
		return false, fmt.Errorf("unable to fetch CoreDNS current installed version and ConfigMap.: %w", err)
	}
	fresh := &corev1.ConfigMap{ObjectMeta: systemObjectMeta(coreDNS),
		Data: map[string]string{corefileConfigMapKey: Corefile(i.KubeadmRelease, i.DNSDomain)}}
	if config == "" || i.KubeadmRelease.Addons.MigratesCorefile && migration.Default("", config) {
		return false, createOrUpdate(i, fresh)
	}
	if needed, err := i.needsCorefileMigration(config, version); err != nil || !needed {
		return false, err
	}
	migrated, err := migration.Migrate(version, i.targetDNSVersion(), config, false)
	if err != nil {
		i.Warnf("the CoreDNS Configuration was not migrated: unable to migrate CoreDNS ConfigMap: %v. The existing CoreDNS "+
			"Corefile configuration has been retained.", err)
		return true, nil
	}
	fresh.Data = map[string]string{corefileConfigMapKey: migrated, corefileConfigMapKey + "-backup": config}
	if err := createOrUpdate(i, fresh); err != nil {
		return false, err
	}
	i.Printf("[addons] Migrating CoreDNS Corefile\n")
	return false, i.useBackupCorefile()
}

// needsCorefileMigration reports whether the new CoreDNS version removes something that the Corefile uses, or adds a new default
// (isCoreDNSConfigMapMigrationRequired).
func (i *Installer) needsCorefileMigration(config, version string) (bool, error) {
	if !i.KubeadmRelease.Addons.MigratesCorefile || version == "" {
		return false, nil
	}
	notices, err := migration.Deprecated(version, i.targetDNSVersion(), config)
	if err != nil {
		return false, fmt.Errorf("unable to get list of changes to the configuration.: %w", err)
	}
	return slices.ContainsFunc(notices, func(n migration.Notice) bool {
		return n.Severity == migration.SevRemoved || n.Severity == migration.SevNewDefault
	}), nil
}

// useBackupCorefile points the Deployment at the backup Corefile, so that the old pods keep working until they are replaced
// (setCorefile).
func (i *Installer) useBackupCorefile() error {
	patch := `{"spec":{"template":{"spec":{"volumes":[{"name": "config-volume", "configMap":{"name": "coredns", ` +
		`"items":[{"key": "` + corefileConfigMapKey + `-backup", "path": "Corefile"}]}}]}}}}`
	_, err := api.PatchObject[*appsv1.Deployment](i.Proc, i.Client, api.PatchOptions{Namespace: metav1.NamespaceSystem,
		Name: coreDNS, Type: types.StrategicMergePatchType}, []byte(patch))
	if err != nil {
		return fmt.Errorf("unable to patch the CoreDNS deployment: %w", err)
	}
	return nil
}

// ensureDNSService creates the DNS Service, or updates the existing one (createDNSService).
func (i *Installer) ensureDNSService(address string) error {
	service := dnsService(i.KubeadmRelease, address)
	_, err := api.CreateObject(i.Proc, i.Client, service.DeepCopy())
	if err == nil {
		return nil
	}
	if !api.IsAlreadyExists(err) && !apierrors.IsInvalid(err) {
		return fmt.Errorf("unable to create a new DNS service: %w", err)
	}
	if _, err := api.UpdateObject(i.Proc, i.Client, service); err != nil {
		return fmt.Errorf("unable to create/update the DNS service: %w", err)
	}
	return nil
}
