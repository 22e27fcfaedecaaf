using ActorQuorum.Formats.Tests.Harness;
using CliWrap.Buffered;

namespace ActorQuorum.Formats.Tests;

/// <summary>An example proves what a build once wrote. If it could be regenerated, a change that breaks old data would pass.</summary>
public sealed class ImmutabilityTests
{
    [SkippableFact]
    public void No_example_was_ever_changed_or_removed()
    {
        Skip.IfNot(Path.Exists(Path.Combine(Repository.Root, ".git")), "This copy of the source has no git history.");

        FindChanges(Repository.Root).ShouldBeEmpty($"Restore these files, and add a new example instead ({Example.Folder}/README.md).");
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_change_is_found_in_the_working_tree_and_in_the_history(bool isRemoved, bool isCommitted)
    {
        var root = Directory.CreateTempSubdirectory("actorquorum-history-");
        try
        {
            var build = Directory.CreateDirectory(Path.Combine(root.FullName, Example.Folder, "build")).FullName;
            var (example, readme) = (Path.Combine(build, "log.txt"), Path.Combine(build, "..", "README.md"));
            Git(root.FullName, "init");
            File.WriteAllText(example, "first");
            File.WriteAllText(readme, "first");
            Commit(root.FullName);
            File.WriteAllText(readme, "second");
            FindChanges(root.FullName).ShouldBeEmpty();

            if (isRemoved) File.Move(example, Path.Combine(build, "renamed.txt"));
            else File.WriteAllText(example, "second");
            if (isCommitted) Commit(root.FullName);

            FindChanges(root.FullName).ShouldBe([$"{Example.Folder}/build/log.txt"]);
        }
        finally
        {
            // Git's objects are read-only, which prevents their deletion on Windows.
            foreach (var file in root.GetFiles("*", SearchOption.AllDirectories)) file.IsReadOnly = false;
            root.Delete(recursive: true);
        }
    }

    private static IEnumerable<string> FindChanges(string root)
    {
        string[] filter = ["--no-renames", "--diff-filter=MDT", "--name-only", "--", Example.Folder, $":!{Example.Folder}/README.md"];
        return [.. Git(root, ["log", "--full-history", "-m", "--format=", .. filter]).Union(Git(root, ["diff", "HEAD", .. filter]))];
    }

    private static void Commit(string root)
    {
        Git(root, "add", "--all");
        Git(root, "-c", "user.name=Test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false", "commit", "-m", "Change");
    }

    private static string[] Git(string root, params IEnumerable<string> arguments)
    {
        // Git sets these variables for its hooks. They would redirect the command to another repository.
        var git = CliWrap.Cli.Wrap("git").WithArguments(["-C", root, .. arguments])
            .WithEnvironmentVariables(variables => variables.Set("GIT_DIR", null).Set("GIT_WORK_TREE", null).Set("GIT_INDEX_FILE", null));
        var output = git.ExecuteBufferedAsync().Task.Result.StandardOutput;
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }
}
