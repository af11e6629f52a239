// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_clusters::{BACKENDS, Backend, BackendKind, BackendRequest, BuiltImage, CleanupReport, Cleared, Cluster, ClusterError, ClusterSpec, ComposeCluster, Deployment, Docker, DockerFacts, DoctorLine, ExistingProject, FIRST_PLAY_PORT, Fate, Inside, InvalidUpPort, Notify, Orphans, OwnContainer, OwnImage, Owner, OwnerStatus, PlayCluster, ProcessCluster, Programs, ProjectLeft, REPLACE_ADVICE, Refusal, RemoteDriver, Service, Supervision, Tell, Unavailable, UpCluster, built_images, choose, end_orphans, images_built_from, network, predict_backend, probe, projects_left, remove_images, supervise, supervise_session, up_port}; };
const _: () = { use labctl_clusters::network::{CONTROL, ENDS_WITH_LABCTL, LISTENING, PROXY_COMMAND, PROXY_START_LIMIT, ProxiedLink, Proxies, ProxyError, link_between, proxied_links}; };

/// [`labctl_clusters::Backend::name`]
/// [`labctl_clusters::Backend::describe`]
/// [`labctl_clusters::Backend::cluster`]
/// [`labctl_clusters::Backend::play`]
/// [`labctl_clusters::Backend::make_room`]
/// [`labctl_clusters::Backend::remove_orphans`]
/// [`labctl_clusters::Backend::node_sha256`]
/// [`labctl_clusters::Backend::shares_limits`]
/// [`labctl_clusters::Backend::only_one_at_a_time`]
/// [`labctl_clusters::Backend::is_virtual_time`]
pub fn Backend() {
}

/// [`labctl_clusters::BackendKind::name`]
/// [`labctl_clusters::BackendKind::title`]
/// [`labctl_clusters::BackendKind::reason_for_auto`]
/// [`labctl_clusters::BackendKind::examine`]
/// [`labctl_clusters::BackendKind::prepare`]
/// [`labctl_clusters::BackendKind::remove_all`]
pub fn BackendKind() {
}

pub fn BackendRequest() {
    match crate::any::<labctl_clusters::BackendRequest<'static>>() { labctl_clusters::BackendRequest { system: _0, nodes: _1, containers: _2, swarm: _3, presence: _4, tell: _5, cancel: _6 } => { let _: &&'static str = _0; let _: &&'static [labctl_core::model::NodeSpec] = _1; let _: &Option<&'static labctl_core::model::ContainerSpec> = _2; let _: &Option<&'static labctl_core::config::SwarmSettings> = _3; let _: &&'static _ = _4; let _: &labctl_clusters::Notify<'static> = _5; let _: &&'static _ = _6; } }
}

pub fn BuiltImage() {
    match crate::any::<labctl_clusters::BuiltImage>() { labctl_clusters::BuiltImage { id: _0, program_sha256: _1 } => { let _: &String = _0; let _: &Option<String> = _1; } }
}

pub fn CleanupReport() {
    match crate::any::<labctl_clusters::CleanupReport>() { labctl_clusters::CleanupReport { removed: _0, left_alone: _1, not_looked: _2 } => { let _: &Vec<String> = _0; let _: &Vec<String> = _1; let _: &Option<String> = _2; } }
}

/// [`labctl_clusters::Cluster::up`]
/// [`labctl_clusters::Cluster::copy_mounts`]
/// [`labctl_clusters::Cluster::inject`]
/// [`labctl_clusters::Cluster::remote_driver`]
/// [`labctl_clusters::Cluster::start_epoch`]
/// [`labctl_clusters::Cluster::check`]
/// [`labctl_clusters::Cluster::unreachable`]
/// [`labctl_clusters::Cluster::logs`]
/// [`labctl_clusters::Cluster::down`]
/// [`labctl_clusters::Cluster::host_endpoints`]
/// [`labctl_clusters::Cluster::detach`]
/// [`labctl_clusters::Cluster::facts`]
pub fn Cluster() {
}

/// [`labctl_clusters::ClusterError::of_node`]
/// [`labctl_clusters::ClusterError::by_log`]
pub fn ClusterError() {
    match crate::any::<labctl_clusters::ClusterError>() { labctl_clusters::ClusterError::Spawn { command: _0, source: _1 } => { let _: &String = _0; let _: &_ = _1; } labctl_clusters::ClusterError::Temporary { folder: _0, source: _1 } => { let _: &std::path::PathBuf = _0; let _: &_ = _1; } labctl_clusters::ClusterError::Failed { command: _0, status: _1, stderr: _2 } => { let _: &String = _0; let _: &String = _1; let _: &String = _2; } labctl_clusters::ClusterError::Deadline { command: _0, limit: _1, stderr: _2 } => { let _: &String = _0; let _: &std::time::Duration = _1; let _: &String = _2; } labctl_clusters::ClusterError::Node { node: _0, reason: _1, log: _2 } => { let _: &String = _0; let _: &String = _1; let _: &String = _2; } labctl_clusters::ClusterError::PortTaken { node: _0, address: _1, log: _2 } => { let _: &String = _0; let _: &_ = _1; let _: &String = _2; } labctl_clusters::ClusterError::Unusable { found: _0, advice: _1 } => { let _: &String = _0; let _: &String = _1; } labctl_clusters::ClusterError::Program { 0: _0 } => { let _: &labctl_core::programs::NoProgram = _0; } labctl_clusters::ClusterError::Setup { 0: _0 } => { let _: &String = _0; } labctl_clusters::ClusterError::Interrupted => (), }
    let _: fn(_) -> labctl_clusters::ClusterError = labctl_clusters::ClusterError::temporary;
}

pub fn ClusterSpec() {
    match crate::any::<labctl_clusters::ClusterSpec>() { labctl_clusters::ClusterSpec { experiment: _0, quorum: _1, nodes: _2, links: _3, zones: _4, killed: _5 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::model::Quorum = _1; let _: &Vec<labctl_core::model::NodeSpec> = _2; let _: &Vec<labctl_clusters::network::ProxiedLink> = _3; let _: &labctl_core::model::Zones = _4; let _: &std::collections::BTreeSet<labctl_core::model::NodeId> = _5; } }
    let _: fn(&'static labctl_core::config::ExperimentName, &'static labctl_core::config::Experiment, labctl_core::model::Quorum, Vec<labctl_core::model::NodeSpec>, labctl_core::model::Dialer, bool) -> labctl_clusters::ClusterSpec = labctl_clusters::ClusterSpec::new;
    let _: fn(&'static labctl_clusters::ClusterSpec) -> _ = labctl_clusters::ClusterSpec::followers;
    let _: fn(&'static labctl_clusters::ClusterSpec, labctl_core::model::NodeId) -> bool = labctl_clusters::ClusterSpec::has_peer_port;
    let _: fn(&'static labctl_clusters::ClusterSpec, labctl_core::model::NodeId) -> String = labctl_clusters::ClusterSpec::name_for_clients;
    let _: fn(&'static labctl_clusters::ClusterSpec, labctl_core::model::NodeId, labctl_core::model::NodeId) -> Option<&'static labctl_clusters::network::ProxiedLink> = labctl_clusters::ClusterSpec::proxied_link;
}

pub fn ComposeCluster() {
    let _: fn(&'static labctl_clusters::Deployment, labctl_clusters::ClusterSpec) -> labctl_clusters::ComposeCluster = labctl_clusters::ComposeCluster::new;
    let _: fn(&'static labctl_clusters::Deployment, labctl_clusters::ClusterSpec) -> labctl_clusters::ComposeCluster = labctl_clusters::ComposeCluster::play;
    let _: fn(&'static labctl_clusters::ComposeCluster) -> &'static str = labctl_clusters::ComposeCluster::project;
}

pub fn Deployment() {
    match crate::any::<labctl_clusters::Deployment>() { labctl_clusters::Deployment { docker: _0, folder: _1, containers: _2, image: _3, user_images: _4, own_image: _5, inside: _6, reason: _7 } => { let _: &labctl_clusters::Docker = _0; let _: &std::path::PathBuf = _1; let _: &labctl_core::model::ContainerSpec = _2; let _: &String = _3; let _: &std::collections::BTreeMap<String, String> = _4; let _: &labctl_clusters::OwnImage = _5; let _: &Option<labctl_clusters::OwnContainer> = _6; let _: &Option<String> = _7; } }
    let _: fn(labctl_clusters::Docker, labctl_core::model::ContainerSpec, &'static [labctl_core::model::NodeSpec], labctl_clusters::OwnImage, labctl_clusters::Notify<'static>, &'static _) -> Result<labctl_clusters::Deployment, labctl_clusters::ClusterError> = labctl_clusters::Deployment::prepare;
}

pub fn Docker() {
    let _: fn(labctl_clusters::Programs, &'static _) -> Result<labctl_clusters::Docker, labctl_clusters::Unavailable> = labctl_clusters::Docker::new;
    let _: fn(&'static labctl_clusters::Docker) -> &'static labctl_clusters::DockerFacts = labctl_clusters::Docker::facts;
}

pub fn DockerFacts() {
    match crate::any::<labctl_clusters::DockerFacts>() { labctl_clusters::DockerFacts { engine: _0, compose: _1, plugin: _2 } => { let _: &String = _0; let _: &String = _1; let _: &bool = _2; } }
}

pub fn DoctorLine() {
    match crate::any::<labctl_clusters::DoctorLine>() { labctl_clusters::DoctorLine { what: _0, detail: _1, advice: _2 } => { let _: &&'static str = _0; let _: &String = _1; let _: &Option<&'static str> = _2; } }
}

pub fn ExistingProject() {
    match crate::any::<labctl_clusters::ExistingProject>() { labctl_clusters::ExistingProject { name: _0, owner: _1, folder: _2 } => { let _: &String = _0; let _: &labctl_clusters::Owner = _1; let _: &std::path::PathBuf = _2; } }
}

pub fn FIRST_PLAY_PORT() {
    let _: u16 = labctl_clusters::FIRST_PLAY_PORT;
}

pub fn Orphans() {
    match crate::any::<labctl_clusters::Orphans>() { labctl_clusters::Orphans { processes: _0, folders: _1, left: _2 } => { let _: &Vec<String> = _0; let _: &Vec<std::path::PathBuf> = _1; let _: &Vec<String> = _2; } }
}

pub fn OwnImage() {
    let _: fn(std::path::PathBuf) -> labctl_clusters::OwnImage = labctl_clusters::OwnImage::of;
    let _: fn(&'static labctl_clusters::OwnImage, &'static labctl_clusters::Docker, labctl_clusters::Notify<'static>, &'static _) -> Result<labctl_clusters::BuiltImage, labctl_clusters::ClusterError> = labctl_clusters::OwnImage::get;
}

pub fn Owner() {
    let _: fn() -> labctl_clusters::Owner = labctl_clusters::Owner::this;
    let _: fn(&'static labctl_clusters::Owner) -> labctl_clusters::OwnerStatus = labctl_clusters::Owner::fate;
}

pub fn OwnerStatus() {
    match crate::any::<labctl_clusters::OwnerStatus>() { labctl_clusters::OwnerStatus::Running => (), labctl_clusters::OwnerStatus::Gone => (), labctl_clusters::OwnerStatus::Unknown => (), }
}

pub fn ProcessCluster() {
    let _: fn(labctl_clusters::ClusterSpec, &'static std::path::Path, Option<String>) -> labctl_clusters::ProcessCluster = labctl_clusters::ProcessCluster::new;
    let _: fn(labctl_clusters::ProcessCluster, u16) -> labctl_clusters::ProcessCluster = labctl_clusters::ProcessCluster::on_ports;
}

pub fn Programs() {
    match crate::any::<labctl_clusters::Programs>() { labctl_clusters::Programs { docker: _0, standalone: _1 } => { let _: &_ = _0; let _: &_ = _1; } }
}

pub fn REPLACE_ADVICE() {
    let _: &'static str = labctl_clusters::REPLACE_ADVICE;
}

pub fn Refusal() {
    match crate::any::<labctl_clusters::Refusal>() { labctl_clusters::Refusal::NotHere { found: _0, error: _1 } => { let _: &String = _0; let _: &labctl_clusters::ClusterError = _1; } labctl_clusters::Refusal::Failed { 0: _0 } => { let _: &labctl_clusters::ClusterError = _0; } }
}

pub fn RemoteDriver() {
    match crate::any::<labctl_clusters::RemoteDriver>() { labctl_clusters::RemoteDriver { input: _0, output: _1, controls: _2 } => { let _: &_ = _0; let _: &_ = _1; let _: &std::collections::BTreeMap<labctl_core::model::NodeId, String> = _2; } }
}

pub fn Service() {
    match crate::any::<labctl_clusters::Service>() { labctl_clusters::Service { name: _0, environment: _1, env_files: _2, ports: _3, command: _4, is_built: _5, replicas: _6 } => { let _: &String = _0; let _: &std::collections::BTreeMap<String, String> = _1; let _: &Vec<String> = _2; let _: &Vec<u16> = _3; let _: &String = _4; let _: &bool = _5; let _: &u64 = _6; } }
    let _: fn(&'static str) -> Option<Vec<labctl_clusters::Service>> = labctl_clusters::Service::parse_all;
    let _: fn(&'static std::path::Path, &'static _) -> Result<Vec<labctl_clusters::Service>, labctl_clusters::ClusterError> = labctl_clusters::Service::resolve_all;
}

pub fn Supervision() {
    match crate::any::<labctl_clusters::Supervision>() { labctl_clusters::Supervision { user: _0, stop_signal: _1 } => { let _: &Option<labctl_core::model::RunAs> = _0; let _: &labctl_core::model::StopSignal = _1; } }
}

pub fn Unavailable() {
    match crate::any::<labctl_clusters::Unavailable>() { labctl_clusters::Unavailable::NoClient { 0: _0 } => { let _: &String = _0; } labctl_clusters::Unavailable::Denied { 0: _0 } => { let _: &String = _0; } labctl_clusters::Unavailable::Mismatch { 0: _0 } => { let _: &String = _0; } labctl_clusters::Unavailable::NoEngine { 0: _0 } => { let _: &String = _0; } labctl_clusters::Unavailable::Silent { 0: _0 } => { let _: &std::time::Duration = _0; } labctl_clusters::Unavailable::NoCompose { engine: _0, detail: _1 } => { let _: &String = _0; let _: &String = _1; } labctl_clusters::Unavailable::Unasked { 0: _0 } => { let _: &labctl_clusters::ClusterError = _0; } }
    let _: fn(&'static labctl_clusters::Unavailable) -> &'static str = labctl_clusters::Unavailable::advice;
}

pub fn UpCluster() {
    match crate::any::<labctl_clusters::UpCluster>() { labctl_clusters::UpCluster { cluster: _0, outlives_labctl: _1 } => { let _: &Box<_> = _0; let _: &bool = _1; } }
}

pub fn built_images() {
    let _: fn() -> std::collections::BTreeSet<String> = labctl_clusters::built_images;
}

pub fn choose() {
    let _: fn(labctl_core::config::BackendChoice, &'static labctl_core::model::Hosting, &'static labctl_clusters::BackendRequest<'static>) -> Result<std::sync::Arc<_>, labctl_clusters::ClusterError> = labctl_clusters::choose;
}

pub fn end_orphans() {
    let _: fn() -> labctl_clusters::Orphans = labctl_clusters::end_orphans;
}

pub fn images_built_from() {
    let _: fn(&'static std::path::Path) -> std::collections::BTreeSet<String> = labctl_clusters::images_built_from;
}

pub fn network_CONTROL() {
    let _: &'static str = labctl_clusters::network::CONTROL;
}

pub fn network_ENDS_WITH_LABCTL() {
    let _: (&'static str,&'static str,) = labctl_clusters::network::ENDS_WITH_LABCTL;
}

pub fn network_LISTENING() {
    let _: &'static str = labctl_clusters::network::LISTENING;
}

pub fn network_PROXY_COMMAND() {
    let _: &'static str = labctl_clusters::network::PROXY_COMMAND;
}

pub fn network_PROXY_START_LIMIT() {
    let _: std::time::Duration = labctl_clusters::network::PROXY_START_LIMIT;
}

pub fn network_ProxiedLink() {
    let _: fn(&'static labctl_clusters::network::ProxiedLink) -> labctl_core::model::NodeId = labctl_clusters::network::ProxiedLink::node;
    let _: fn(&'static labctl_clusters::network::ProxiedLink) -> String = labctl_clusters::network::ProxiedLink::name;
    let _: fn(&'static labctl_clusters::network::ProxiedLink) -> bool = labctl_clusters::network::ProxiedLink::is_for_clients;
    let _: fn(&'static labctl_clusters::network::ProxiedLink) -> bool = labctl_clusters::network::ProxiedLink::is_mesh;
    let _: fn(&'static labctl_clusters::network::ProxiedLink) -> Option<labctl_core::model::NodeId> = labctl_clusters::network::ProxiedLink::from;
    let _: fn(&'static labctl_clusters::network::ProxiedLink) -> labctl_core::model::NodeId = labctl_clusters::network::ProxiedLink::to;
    let _: fn(&'static labctl_clusters::network::ProxiedLink) -> bool = labctl_clusters::network::ProxiedLink::has_port_of_node;
    let _: fn(&'static labctl_clusters::network::ProxiedLink, &'static str, &'static str, &'static str) -> std::collections::BTreeMap<String, String> = labctl_clusters::network::ProxiedLink::environment;
}

pub fn network_Proxies() {
    let _: fn(&'static mut labctl_clusters::network::Proxies, labctl_core::model::NodeId, _) -> () = labctl_clusters::network::Proxies::insert;
    let _: fn(&'static mut labctl_clusters::network::Proxies, labctl_core::model::NodeId, labctl_network::proxy::Order) -> Result<(), labctl_clusters::network::ProxyError> = labctl_clusters::network::Proxies::order;
    let _: fn(&'static labctl_clusters::network::Proxies, labctl_core::model::NodeId) -> Result<(), labctl_clusters::network::ProxyError> = labctl_clusters::network::Proxies::hold;
    let _: fn(&'static labctl_clusters::network::Proxies, labctl_core::model::NodeId) -> Result<(), labctl_clusters::network::ProxyError> = labctl_clusters::network::Proxies::drop_held;
    let _: fn(&'static labctl_clusters::network::Proxies, labctl_network::proxy::Order) -> Result<(), labctl_clusters::network::ProxyError> = labctl_clusters::network::Proxies::order_all;
}

pub fn network_ProxyError() {
    match crate::any::<labctl_clusters::network::ProxyError>() { labctl_clusters::network::ProxyError { proxy: _0, control: _1, source: _2 } => { let _: &String = _0; let _: &_ = _1; let _: &_ = _2; } }
}

pub fn network_link_between() {
    let _: fn(&'static [labctl_clusters::network::ProxiedLink], Option<labctl_core::model::NodeId>, labctl_core::model::NodeId) -> Option<&'static labctl_clusters::network::ProxiedLink> = labctl_clusters::network::link_between;
}

pub fn network_proxied_links() {
    let _: fn(&'static labctl_core::config::Experiment, labctl_core::model::Dialer, bool) -> Vec<labctl_clusters::network::ProxiedLink> = labctl_clusters::network::proxied_links;
}

pub fn predict_backend() {
    let _: fn(labctl_core::config::BackendChoice, &'static labctl_core::model::Hosting, &'static [labctl_core::config::BackendChoice]) -> Option<&'static str> = labctl_clusters::predict_backend;
}

pub fn probe() {
    let _: fn(&'static labctl_clusters::Programs, &'static _) -> Result<labctl_clusters::DockerFacts, labctl_clusters::Unavailable> = labctl_clusters::probe;
}

pub fn projects_left() {
    let _: fn(&'static labctl_clusters::Docker, &'static _) -> Result<Vec<labctl_clusters::ExistingProject>, labctl_clusters::ClusterError> = labctl_clusters::projects_left;
}

/// [`labctl_clusters::remove_images`]
pub fn remove_images() {
}

pub fn supervise() {
    let _: fn(labctl_clusters::Supervision, &'static _, &'static [_]) -> _ = labctl_clusters::supervise;
}

pub fn supervise_session() {
    let _: fn(&'static _, &'static [_]) -> _ = labctl_clusters::supervise_session;
}

pub fn up_port() {
    let _: fn() -> Result<u16, labctl_clusters::InvalidUpPort> = labctl_clusters::up_port;
}
