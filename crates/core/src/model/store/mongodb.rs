//! MongoDB write concern. See <https://www.mongodb.com/docs/manual/reference/write-concern/>.

use super::definition::Target::Leader;
use super::definition::{Instructions, SettingRequest, StoreModel};
use super::rules::Rules;

pub(super) const MONGODB: StoreModel = StoreModel {
    remark: "`w` counts the primary as well as the secondaries",
    successor: "a majority elects the new primary, and writes that had not reached a majority may be rolled back",
    tested: true,
    // At most seven members vote, so "majority" never waits for more than four.
    max_voting_followers: Some(6),
    // Measured on MongoDB 8.0; see docs/databases.md. "majority" takes one round trip only if there is a single writer.
    max_round_trips: 2,
    majority_option: Some("w = \"majority\""),
    term: |quorum, _| Some(format!("w: {}", quorum + 1)),
    leader_placement: Some(
        "Use rs.reconfig() to give such a member a lower priority than the nearby ones, such as 0.5, so that one of \
         them takes over again.",
    ),
    ..StoreModel::new("mongodb", "MongoDB", Rules::Election, instructions)
};

fn instructions(request: &SettingRequest<'_>) -> Instructions {
    let majority = Rules::majority_quorum(request.followers);
    let w = if request.quorum == majority { "\"majority\"".to_owned() } else { (request.quorum + 1).to_string() };
    let concern = format!("writeConcern: {{ w: {w}, j: true, wtimeout: {} }}", request.timeout_ms().max(5000));
    let setting = format!("{{ {concern} }}");

    let mut conditions = vec![
        format!(
            "All {} counted members must vote and hold data, and no other member may vote. An arbiter acknowledges no \
             write, so this write concern can time out after one failure; replace an arbiter with a secondary first.",
            request.nodes()
        ),
        format!(
            "The replica set has a primary only while {} of its {} members are connected.",
            majority + 1,
            request.nodes()
        ),
        "A write that reaches wtimeout is not undone; its outcome is unknown.".to_owned(),
        "A write can take up to twice the estimated latency, even with a majority write concern.".to_owned(),
    ];
    if request.quorum < majority {
        conditions.insert(
            0,
            "This is weaker than the server's default: a failover can roll back acknowledged writes.".to_owned(),
        );
    }
    Instructions {
        conditions,
        prepare: vec![Leader.step(
            format!("Check that exactly {} members have a vote, and that none is an arbiter:", request.nodes()),
            &["db.adminCommand({ replSetGetConfig: 1 })"],
        )],
        apply: vec![Leader.step("Pass the write concern above as an option of each write or transaction.", &[])],
        verify: vec![Leader.step(
            "The insert must return no writeConcernError:",
            &[
                &format!("db.runCommand({{ insert: \"labctl_check\", documents: [{{}}], {concern} }})"),
                "db.runCommand({ drop: \"labctl_check\" })",
            ],
        )],
        undo: vec![Leader.step("Remove the option. Writes then use the server's default write concern.", &[])],
        setting: Some(setting),
    }
}
