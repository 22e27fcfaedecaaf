using System.Text.Json;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

/// <summary>The last stage of <c>config/Dockerfile</c>.</summary>
internal static class Dockerfile
{
    private static readonly ILookup<string, string> s_instructions = File.ReadLines(ConfigFiles.GetPath("Dockerfile"))
        .Reverse().TakeWhile(line => !line.StartsWith("FROM ", StringComparison.Ordinal)).Reverse()
        .Select(line => line.Split(' ', 2)).Where(parts => parts.Length == 2).ToLookup(parts => parts[0], parts => parts[1]);

    public static string[] HealthCheck => ReadList("HEALTHCHECK");

    /// <summary>Describes a container of this image. Without arguments, it runs the image's default command.</summary>
    public static ContainerSpec Describe(string name, string[]? arguments = null) => new(
        name, s_instructions["USER"].Single(), s_instructions["WORKDIR"].Single(),
        [.. ReadList("ENTRYPOINT"), .. arguments ?? ReadList("CMD")])
    {
        ImageCommand = string.Join(" && ", s_instructions["RUN"]),
    };

    private static string[] ReadList(string instruction)
    {
        var text = s_instructions[instruction].Single();
        return JsonSerializer.Deserialize<string[]>(text[text.IndexOf('[', StringComparison.Ordinal)..])!;
    }
}
