//! Parses a crate and resolves its imports to the files that define the imported items.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use syn::visit::{self, Visit};

/// The declarations and imports of one source file. Module paths start at the crate root.
#[derive(Default)]
struct File {
    /// The file's path relative to the repository.
    path: String,
    /// Submodules that have their own file.
    children: BTreeSet<String>,
    /// The path that each imported name refers to.
    imports: BTreeMap<String, Vec<String>>,
    /// Modules imported with `*`.
    globs: Vec<Vec<String>>,
    /// Paths that the code uses. Re-exporting from a submodule does not count as a use.
    used: BTreeSet<Vec<String>>,
    /// Paths that do not start in this crate.
    external: BTreeSet<String>,
}

/// The files of a library crate, indexed by module path.
pub(crate) struct Sources {
    files: BTreeMap<Vec<String>, File>,
}

impl Sources {
    pub(crate) fn read(root: impl AsRef<Path>) -> Self {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(root);
        let mut sources = Self { files: BTreeMap::new() };
        sources.add(&folder.join("lib.rs"), &[]);
        sources
    }

    fn add(&mut self, path: &Path, module: &[String]) {
        let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let tree = syn::parse_file(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let relative = path.strip_prefix(env!("CARGO_MANIFEST_DIR")).expect("below the repository");
        let mut file = File { path: relative.to_string_lossy().replace('\\', "/"), ..File::default() };
        let (mut submodules, mut names) = (Vec::new(), PathCollector { module, file: &mut file });
        for item in tree.items.iter().filter(|item| !is_test(item)) {
            match item {
                syn::Item::Mod(module) if module.content.is_none() => {
                    names.file.children.insert(module.ident.to_string());
                    submodules.push((module.ident.to_string(), file_of(path, module)));
                }
                item => names.visit_item(item),
            }
        }
        self.files.insert(module.to_vec(), file);
        for (child, path) in submodules {
            let module: Vec<String> = module.iter().cloned().chain([child]).collect();
            self.add(&path, &module);
        }
    }

    /// Pairs of a file and another file that it uses.
    pub(crate) fn edges(&self) -> BTreeSet<(String, String)> {
        let mut edges = BTreeSet::new();
        for file in self.files.values() {
            for used in file.used.iter().filter_map(|path| self.resolve(path, 0)) {
                if used != file.path {
                    edges.insert((file.path.clone(), used));
                }
            }
        }
        edges
    }

    /// Pairs of a file and a path that it uses, for paths that start with `prefix`. Local paths start with `crate::`.
    pub(crate) fn paths_used(&self, prefix: &str) -> BTreeSet<(String, String)> {
        let uses = self.files.values().flat_map(|file| {
            let local = file.used.iter().map(|path| format!("crate::{}", path.join("::")));
            local.chain(file.external.clone()).map(|path| (file.path.clone(), path))
        });
        uses.filter(|(_, path)| path.starts_with(prefix)).collect()
    }

    /// Follows re-exports to the file that defines `path`.
    fn resolve(&self, path: &[String], depth: usize) -> Option<String> {
        let mut module = Vec::new();
        for (i, name) in path.iter().enumerate() {
            let file = self.files.get(&module)?;
            if file.children.contains(name) {
                module.push(name.clone());
                continue;
            }
            let rest = &path[i + 1..];
            if depth < 8 {
                if let Some(target) = file.imports.get(name) {
                    let target: Vec<String> = target.iter().chain(rest).cloned().collect();
                    return self.resolve(&target, depth + 1);
                }
                for glob in &file.globs {
                    let target: Vec<String> = glob.iter().chain([name]).chain(rest).cloned().collect();
                    if let Some(found) = self.resolve(&target, depth + 1).filter(|found| *found != file.path) {
                        return Some(found);
                    }
                }
            }
            return Some(file.path.clone());
        }
        self.files.get(&module).map(|file| file.path.clone())
    }
}

/// Collects the paths that one file uses.
struct PathCollector<'a> {
    module: &'a [String],
    file: &'a mut File,
}

impl PathCollector<'_> {
    /// Resolves `segments` to a path from the crate root. Returns `None` for other crates.
    fn absolute(&self, segments: &[String]) -> Option<Vec<String>> {
        let mut base = self.module.to_vec();
        let mut rest = segments;
        match rest.first()?.as_str() {
            "crate" => {
                base.clear();
                rest = &rest[1..];
            }
            "self" => rest = &rest[1..],
            "super" => {
                while rest.first().is_some_and(|segment| segment == "super") {
                    base.pop();
                    rest = &rest[1..];
                }
            }
            name if self.file.children.contains(name) => {}
            _ => return None,
        }
        base.extend(rest.iter().cloned());
        Some(base)
    }

    fn import(&mut self, tree: &syn::UseTree, mut prefix: Vec<String>, is_public: bool) {
        match tree {
            syn::UseTree::Path(path) => {
                prefix.push(path.ident.to_string());
                self.import(&path.tree, prefix, is_public);
            }
            syn::UseTree::Group(group) => {
                group.items.iter().for_each(|tree| self.import(tree, prefix.clone(), is_public));
            }
            syn::UseTree::Name(name) if name.ident == "self" => {
                let known = prefix.last().cloned().unwrap_or_default();
                self.bind(known, &prefix, is_public);
            }
            syn::UseTree::Name(name) => {
                prefix.push(name.ident.to_string());
                self.bind(name.ident.to_string(), &prefix, is_public);
            }
            syn::UseTree::Rename(rename) => {
                prefix.push(rename.ident.to_string());
                self.bind(rename.rename.to_string(), &prefix, is_public);
            }
            syn::UseTree::Glob(_) => {
                self.record_external(&prefix);
                if let Some(path) = self.absolute(&prefix) {
                    self.use_path(path.clone(), is_public);
                    self.file.globs.push(path);
                }
            }
        }
    }

    fn bind(&mut self, name: String, path: &[String], is_public: bool) {
        self.record_external(path);
        if let Some(path) = self.absolute(path) {
            self.use_path(path.clone(), is_public);
            self.file.imports.insert(name, path);
        }
    }

    fn use_path(&mut self, path: Vec<String>, is_public: bool) {
        let is_below = path.len() > self.module.len() && path.starts_with(self.module);
        if !(is_public && is_below) {
            self.file.used.insert(path);
        }
    }

    fn record_external(&mut self, segments: &[String]) {
        if self.absolute(segments).is_none() {
            self.file.external.insert(segments.join("::"));
        }
    }
}

impl<'ast> Visit<'ast> for PathCollector<'_> {
    fn visit_item(&mut self, item: &'ast syn::Item) {
        if !is_test(item) {
            visit::visit_item(self, item);
        }
    }

    fn visit_item_use(&mut self, item: &'ast syn::ItemUse) {
        self.import(&item.tree, Vec::new(), !matches!(item.vis, syn::Visibility::Inherited));
    }

    /// `pub(in PATH)` imports nothing.
    fn visit_visibility(&mut self, _: &'ast syn::Visibility) {}

    fn visit_path(&mut self, path: &'ast syn::Path) {
        let segments: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        if segments.len() > 1 {
            self.record_external(&segments);
            if let Some(path) = self.absolute(&segments) {
                self.use_path(path, false);
            }
        }
        visit::visit_path(self, path);
    }
}

/// Whether the item is compiled only for tests.
fn is_test(item: &syn::Item) -> bool {
    let attributes = match item {
        syn::Item::Mod(item) => &item.attrs,
        syn::Item::Fn(item) => &item.attrs,
        syn::Item::Use(item) => &item.attrs,
        syn::Item::Impl(item) => &item.attrs,
        _ => return false,
    };
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg")
            && attribute.meta.require_list().is_ok_and(|list| {
                let condition = list.tokens.to_string();
                condition == "test" || condition.starts_with("all (test ,")
            })
    })
}

/// The file of the module `child`, which is declared in the file `parent`.
fn file_of(parent: &Path, child: &syn::ItemMod) -> PathBuf {
    let at = child.attrs.iter().filter(|attribute| attribute.path().is_ident("path")).find_map(path_of);
    if let (Some(at), Some(folder)) = (at, parent.parent()) {
        return folder.join(at);
    }
    let child = child.ident.to_string();
    let folder = match parent.file_stem().and_then(|stem| stem.to_str()) {
        Some("mod" | "lib" | "main") => parent.parent().expect("a file has a folder").to_owned(),
        _ => parent.with_extension(""),
    };
    let flat = folder.join(format!("{child}.rs"));
    if flat.exists() { flat } else { folder.join(child).join("mod.rs") }
}

/// The value of a `#[path = "..."]` attribute.
fn path_of(attribute: &syn::Attribute) -> Option<String> {
    let syn::Expr::Lit(value) = &attribute.meta.require_name_value().ok()?.value else { return None };
    let syn::Lit::Str(text) = &value.lit else { return None };
    Some(text.value())
}

#[test]
fn path_attribute_overrides_the_default_file() {
    let module = |text: &str| syn::parse_str::<syn::ItemMod>(text).expect("a module");
    let list = Path::new("src/systems/list.rs");
    let explicit = module("#[path = \"redis/mod.rs\"] mod redis;");
    assert_eq!(file_of(list, &explicit), Path::new("src/systems/redis/mod.rs"));
    assert_eq!(file_of(list, &module("mod redis;")), Path::new("src/systems/list/redis/mod.rs"));
}
