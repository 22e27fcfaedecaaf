using CliWrap.Buffered;

namespace ActorQuorum.Compatibility.Tests;

public sealed class HistoryTests
{
    [Fact]
    public async Task The_lists_have_every_line_that_a_commit_ever_had()
    {
        ReleasedItems.All.ShouldContain("command aq");

        // A source archive has no history, but no change can reach main from it either.
        if (!Path.Exists(Path.Combine(Repository.Root, ".git"))) return;

        string[] log =
        [
            "-C", Repository.Root, "log", "--full-history", "--root", "--diff-merges=separate", "--no-renames", "--no-color", "--text",
            "--no-ext-diff", "--format=", "--patch", "--unified=0", "HEAD", "--", ReleasedItems.FilePattern,
        ];
        var patches = (await CliWrap.Cli.Wrap("git").WithArguments(log).ExecuteBufferedAsync()).StandardOutput;

        var committed = patches.Split('\n').Where(line => line is ['+', not '+', ..]).Select(line => line[1..]).Where(ReleasedItems.IsItem);
        ReleasedItems.AssertEmpty(
            committed.Where(item => !ReleasedItems.All.Contains(item)),
            "These lines were removed from the lists of released items. Put them back. "
            + "If a line has never been on main, remove it from the commit that added it.");
    }
}
