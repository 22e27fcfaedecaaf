using ActorQuorum.TestKit.Cluster.Recording;

namespace ActorQuorum.TestKit.Tests.Recording;

/// <summary>Tests the recorded runs shown on each node's web page. docs/internals/simulator.md explains how to regenerate them.</summary>
public sealed class LessonTests
{
    private const string RewriteVariable = "ACTORQUORUM_REWRITE_LESSONS";
    private const int MaxBytes = 60_000;
    private static readonly string s_pages = Path.Combine(
        Repository.Root, "src", "Server", "ActorQuorum.Server", "Dashboard", "Pages", "replay");

    private static readonly Dictionary<string, Func<RunRecording>> s_lessons = new()
    {
        ["election"] = Lesson.Election, ["crash"] = Lesson.Crash, ["partition"] = Lesson.Partition,
    };

    public static TheoryData<string> Names => [.. s_lessons.Keys];

    /// <summary>Running a lesson also verifies that the run still matches its narration.</summary>
    [Theory]
    [MemberData(nameof(Names))]
    public void A_lesson_is_recorded_in_a_small_file(string name)
    {
        var path = Path.Combine(s_pages, $"lesson-{name}.js");
        var recording = s_lessons[name]();
        if (Environment.GetEnvironmentVariable(RewriteVariable) == "1")
        {
            using var file = File.Create(path);
            file.Write("export default "u8);
            recording.WriteTo(file);
            file.Write(";\n"u8);
        }

        new FileInfo(path).Length.ShouldBeInRange(1, MaxBytes);
    }
}
