//! Warns about a low limit on processes and threads.

use rustix::process::{Resource, geteuid, getrlimit};

/// The processes and threads to allow for parallel runs, apart from one worker thread per core. The default lab needs
/// about half as many, but the user's other programs count towards the same limit.
const BASE: u64 = 256;

/// A warning if parallel runs on local processes may exceed `ulimit -u`. The limit does not apply to root.
pub(crate) fn process_limit_warning() -> Option<String> {
    if geteuid().is_root() {
        return None;
    }
    warning(getrlimit(Resource::Nproc).current?, super::facts().cpus)
}

fn warning(limit: u64, cpus: u32) -> Option<String> {
    if limit >= BASE + u64::from(cpus) {
        return None;
    }
    Some(format!(
        "warning: the limit on processes and threads (`ulimit -u`) is {limit}, which parallel runs may exceed; if \
         labctl fails, raise the limit or use `--jobs 1`"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_threshold_grows_with_the_number_of_cores() {
        assert_eq!([warning(258, 2), warning(384, 128)], [None, None]);
        assert!(warning(257, 2).unwrap().contains("is 257,") && warning(383, 128).is_some());
    }
}
