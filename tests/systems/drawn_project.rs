//! Draws a Compose project around `drawn_node.py`, from the features that students' projects use.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use labctl_core::model::named_stream;
use rand::RngExt as _;
use serde_json::{Value, json};

use crate::python_node::BASE;

const FOLLOWERS: [&str; 2] = ["follower1", "follower2"];
const HEALTH_CHECK: [&str; 3] = ["python3", "-c", "import socket; socket.create_connection(('127.0.0.1', 8000))"];

/// How the settings are spread over files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    OneFile,
    Override,
    Include,
    Extends,
    /// `COMPOSE_FILE` in `.env` names two files in a subdirectory.
    Variable,
    /// `docker-compose.cluster.yml`
    Named,
}

/// The name by which the leader reaches a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Address {
    Service,
    ContainerName,
    Alias,
    GeneratedName,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Profile {
    None,
    InDotenv,
    OnCommandLine,
}

/// The writable mount in which the nodes store their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Storage {
    None,
    Directory,
    MissingDirectory,
    File,
}

/// How the project shows that the leader needs the service `cache`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cache {
    None,
    DependsOn,
    Address,
    /// Only the leader's code names the service, so labctl does not start it.
    Hidden,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Health {
    None,
    /// The followers have a health check, which is in their Dockerfile if they have one.
    Checked,
    /// The leader also waits for that check, and crashes if it starts too early.
    Awaited,
}

/// The way in which Docker spoils one start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mishap {
    NoPort,
    /// A port is listed but not forwarded, so the start times out.
    DeadPort,
}

#[derive(Debug)]
pub(crate) struct Project {
    /// The name of the project's directory, which is unique on the engine.
    pub(crate) name: String,
    pub(crate) in_subdirectory: bool,
    pub(crate) has_benchmark: bool,
    pub(crate) cache: Cache,
    pub(crate) health: Health,
    /// The number of the start that fails, counted from 1.
    pub(crate) failed_start: Option<(usize, Mishap)>,
    /// The time until the followers listen.
    start_after_s: u32,
    layout: Layout,
    address: Address,
    profile: Profile,
    storage: Storage,
    is_built: bool,
    has_internal_network: bool,
    closes_connections: bool,
}

impl Project {
    pub(crate) fn draw(seed: u64) -> Self {
        let mut rng = named_stream(seed, "compose project");
        let mut below = |count: usize| rng.random_range(0..count);
        let layouts =
            [Layout::Override, Layout::Include, Layout::Extends, Layout::Variable, Layout::Named, Layout::OneFile];
        Self {
            name: format!("drawn{}x{seed}", std::process::id()),
            layout: layouts[below(6)],
            address: [Address::Service, Address::ContainerName, Address::Alias, Address::GeneratedName][below(4)],
            profile: [Profile::None, Profile::None, Profile::InDotenv, Profile::OnCommandLine][below(4)],
            storage: [Storage::None, Storage::Directory, Storage::MissingDirectory, Storage::File][below(4)],
            cache: if below(20) == 0 {
                Cache::Hidden
            } else {
                [Cache::None, Cache::DependsOn, Cache::Address][below(3)]
            },
            in_subdirectory: below(2) == 0,
            has_benchmark: below(2) == 0,
            is_built: below(3) == 0,
            has_internal_network: below(4) == 0,
            closes_connections: below(3) == 0,
            health: [Health::None, Health::Checked, Health::Awaited][below(3)],
            start_after_s: if below(10) == 0 { 35 } else { [0, 2][below(2)] },
            failed_start: match below(10) {
                0 => Some((1 + below(3), Mishap::DeadPort)),
                1..5 => Some((1 + below(3), Mishap::NoPort)),
                _ => None,
            },
        }
    }

    /// The options with which the project's author runs `docker compose`.
    pub(crate) fn options(&self) -> Vec<&'static str> {
        let mut options = Vec::new();
        if self.layout == Layout::Named {
            options.extend(["-f", "docker-compose.cluster.yml"]);
        }
        if self.profile == Profile::OnCommandLine {
            options.extend(["--profile", "cluster"]);
        }
        options
    }

    /// Writes everything except the Compose files.
    pub(crate) fn write_sources(&self, folder: &Path) {
        let mut dotenv = String::new();
        if self.layout == Layout::Variable {
            dotenv += "COMPOSE_FILE=deploy/nodes.yml:deploy/settings.yml\n";
        }
        if self.profile == Profile::InDotenv {
            dotenv += "COMPOSE_PROFILES=cluster\n";
        }
        write(folder, ".env", &dotenv);
        write(folder, "node.py", include_str!("drawn_node.py"));
        let mut dockerfile = format!("FROM {BASE}\nCOPY node.py /app/node.py\n");
        if self.health != Health::None {
            dockerfile += &format!("HEALTHCHECK --interval=1s --retries=100 CMD {}\n", json!(HEALTH_CHECK));
        }
        write(folder, "Dockerfile", &dockerfile);
        write(folder, "state/keys", "mine");
        write(folder, "state/seed", "");
        // The nodes that use these run as an ordinary user.
        fs::set_permissions(folder.join("state"), fs::Permissions::from_mode(0o777)).unwrap();
        fs::set_permissions(folder.join("state/keys"), fs::Permissions::from_mode(0o666)).unwrap();
    }

    /// In a layout with two layers, the lower layer has the opposite fault setting. A run that ignores the upper layer
    /// therefore gets the wrong verdict.
    pub(crate) fn write_compose_files(&self, folder: &Path, is_faulty: bool) {
        let root = if matches!(self.layout, Layout::Include | Layout::Variable) { ".." } else { "." };
        let (mut lower, mut upper) = (self.content(root, !is_faulty), json!({}));
        let whole = self.content(root, is_faulty);
        for name in FOLLOWERS {
            upper["services"][name]["environment"] = whole["services"][name]["environment"].clone();
        }
        let files = match self.layout {
            Layout::OneFile => vec![("docker-compose.yml", whole)],
            Layout::Named => vec![("docker-compose.cluster.yml", whole)],
            Layout::Override => vec![("compose.yaml", lower), ("compose.override.yaml", upper)],
            Layout::Variable => vec![("deploy/nodes.yml", lower), ("deploy/settings.yml", upper)],
            Layout::Include => {
                vec![("compose.yaml", json!({ "include": ["deploy/nodes.yml"] })), ("deploy/nodes.yml", whole)]
            }
            Layout::Extends => {
                let common = lower.clone();
                for name in FOLLOWERS {
                    lower["services"][name] = upper["services"][name].take();
                    lower["services"][name]["extends"] = json!({ "file": "common.yml", "service": name });
                }
                vec![("compose.yml", lower), ("common.yml", common)]
            }
        };
        for (name, content) in files {
            write(folder, name, &format!("{content:#}"));
        }
    }

    /// The whole project as one file, in which `root` is the path of the project's directory.
    fn content(&self, root: &str, is_faulty: bool) -> Value {
        let mut services = json!({ "leader": self.node(root) });
        let mut urls = Vec::new();
        for name in FOLLOWERS {
            let mut follower = self.node(root);
            follower["environment"]["FAULT"] = json!(if is_faulty { "open-followers" } else { "none" });
            follower["environment"]["START_AFTER_S"] = json!(self.start_after_s.to_string());
            if self.health != Health::None && !self.is_built {
                let test = [&["CMD"][..], &HEALTH_CHECK].concat();
                follower["healthcheck"] = json!({ "test": test, "interval": "1s", "retries": 100 });
            }
            follower["networks"] = json!({ "back": {} });
            let mut host = format!("{}-kv-{name}", self.name);
            match self.address {
                Address::Service => host = name.to_owned(),
                Address::ContainerName => follower["container_name"] = json!(host),
                Address::Alias => follower["networks"]["back"]["aliases"] = json!([host]),
                Address::GeneratedName => host = format!("{}-{name}-1", self.name),
            }
            urls.push(format!("http://{host}:8000"));
            services[name] = follower;
        }
        let leader = &mut services["leader"];
        leader["networks"] = json!(["default", "back"]);
        leader["ports"] = json!(["127.0.0.1::8000"]);
        for (name, value) in
            [("FOLLOWERS", &*urls.join(",")), ("WRITE_QUORUM", "2"), ("MIN_DELAY_MS", "0"), ("MAX_DELAY_MS", "9")]
        {
            leader["environment"][name] = json!(value);
        }
        match self.cache {
            Cache::None => {}
            Cache::DependsOn | Cache::Hidden => leader["environment"]["HIDDEN_CACHE"] = json!("1"),
            Cache::Address => leader["environment"]["CACHE_HOST"] = json!("cache"),
        }
        if self.cache == Cache::DependsOn {
            leader["depends_on"]["cache"] = json!({ "condition": "service_started" });
        }
        if self.health == Health::Awaited {
            leader["environment"]["NEEDS_FOLLOWERS"] = json!("1");
            for name in FOLLOWERS {
                leader["depends_on"][name] = json!({ "condition": "service_healthy" });
            }
        }
        if self.cache != Cache::None {
            services["cache"] = self.service(&["-c", "import signal; signal.pause()"]);
        }
        if self.has_benchmark {
            services["benchmark"] = self.service(&["-c", "open('/results/latency.csv', 'ab').write(b'run')"]);
            services["benchmark"]["volumes"] = json!([format!("{root}/results:/results")]);
            services["benchmark"]["depends_on"] = json!(["leader"]);
        }
        let networks = json!({ "back": { "internal": self.has_internal_network } });
        json!({ "name": self.name, "services": services, "networks": networks })
    }

    fn service(&self, arguments: &[&str]) -> Value {
        let mut service = json!({ "image": BASE, "command": ([&["python3"], arguments].concat()) });
        if self.profile != Profile::None {
            service["profiles"] = json!(["cluster"]);
        }
        service
    }

    fn node(&self, root: &str) -> Value {
        let mut node = self.service(&["/app/node.py"]);
        let mut volumes = Vec::new();
        if self.is_built {
            node.as_object_mut().unwrap().remove("image");
            node["build"] = json!(root);
        } else {
            volumes.push(format!("{root}/node.py:/app/node.py:ro"));
        }
        node["environment"] = json!({ "CLOSES": if self.closes_connections { "1" } else { "" } });
        match self.storage {
            Storage::None => {}
            Storage::Directory => {
                volumes.push(format!("{root}/state:/state"));
                node["environment"]["SEED_FILE"] = json!("/state/seed");
                node["environment"]["STORE_FILE"] = json!("/state/new");
            }
            Storage::MissingDirectory => volumes.push(format!("{root}/absent:/state")),
            Storage::File => volumes.push(format!("{root}/state/keys:/state/keys")),
        }
        if matches!(self.storage, Storage::MissingDirectory | Storage::File) {
            node["environment"]["STORE_FILE"] = json!("/state/keys");
        }
        if matches!(self.storage, Storage::Directory | Storage::File) {
            node["user"] = json!("1234:1234");
        }
        node["volumes"] = json!(volumes);
        node
    }
}

fn write(folder: &Path, name: &str, text: &str) {
    let file = folder.join(name);
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}
