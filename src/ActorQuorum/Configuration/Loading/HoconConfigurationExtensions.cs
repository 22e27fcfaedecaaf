using ActorQuorum.Configuration.Hocon;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>Adds HOCON files to Microsoft.Extensions.Configuration.</summary>
public static class HoconConfigurationExtensions
{
    /// <summary>
    /// Adds a HOCON file. Keys of nested objects are joined with <c>:</c>, and array elements are numbered from 0. Substitutions can refer
    /// only to this file and its includes.
    /// </summary>
    /// <remarks>
    /// The file overrides earlier sources such as <c>appsettings.json</c>, except for environment variables and command-line arguments,
    /// which override the file even if they were added first, as they are in a host.
    /// </remarks>
    /// <param name="builder">The builder.</param>
    /// <param name="path">The path of the file, relative to the current directory.</param>
    /// <returns>The same builder.</returns>
    /// <exception cref="ConfigurationException">
    /// Thrown by <see cref="IConfigurationBuilder.Build"/> if the file is missing or invalid.
    /// </exception>
    public static IConfigurationBuilder AddHoconFile(this IConfigurationBuilder builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(path);
        return builder.Add(new HoconConfigurationSource(path));
    }
}
