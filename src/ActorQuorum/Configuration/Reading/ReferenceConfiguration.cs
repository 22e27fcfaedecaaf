using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Configuration.Reading;

/// <summary>The built-in <c>reference.conf</c>, with all keys and their defaults.</summary>
internal static class ReferenceConfiguration
{
    /// <summary>The file name shown in error messages, chosen so that it does not collide with a user's file.</summary>
    public const string Name = "reference.conf (built in)";

    public const string RootKey = "actorquorum";

    public static string Text { get; } = ReadResource();

    public static ObjectNode Node { get; } = HoconFiles.ReadText(Text, Name);

    /// <summary>The object under the root key.</summary>
    public static HoconObject Values { get; } = (HoconObject)HoconReader.Resolve([Node]).Fields[RootKey].Value;

    private static string ReadResource()
    {
        using var stream = typeof(ReferenceConfiguration).Assembly.GetManifestResourceStream("reference.conf")
            ?? throw new InvalidOperationException("The assembly has no resource reference.conf: build it again.");
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }
}
